package alerts

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
)

const while = 5 * time.Minute

func TestOnlyWhatLastsIsTold(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.begin("blip")
	w.expect(50 * time.Second)
	w.end("blip")
	w.problems = []Problem{{ID: "hint", Severity: "notice"}}
	if w.expect(while); w.writes > 0 {
		t.Errorf("%d writes without a message", w.writes)
	}
	w.begin("web")
	w.expect(while, "n1: +web")
	w.problems[1].Severity = critical
	w.expect(while, "n1: !web")
	w.problems[1].Severity = "warning"
	w.expect(while)
	w.end("web")
	if got := w.expect(while, "n1: -web"); got[0].Open != 0 {
		t.Errorf("the all-clear has %d open", got[0].Open)
	}
}

func TestAPowerCutOfTheSenderIsOneMessageAndOneAllClear(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.begin("old")
	w.expect(while, "n1: +old")
	w.nodes[0].teller = nil
	w.expect(20 * time.Second)
	w.problems = append(w.problems, Problem{ID: "db", Severity: "warning", CausedBy: "n1"})
	w.expect(while, "n2: +n1 +db")
	w.problems = append(w.problems, Problem{ID: "late", Severity: "warning", CausedBy: "n1"})
	w.expect(while)
	w.end("late")
	w.end("old")
	w.expect(while, "n2: -old")
	w.start(w.nodes[0])
	w.expect(2 * time.Minute) // the database takes its time
	w.end("db")
	w.expect(while, "n1: -n1 -db")
}

func TestEachSideOfASplitSpeaksAndTheHealIsOneMessage(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.problems = []Problem{{ID: "disk", Node: "n3", Severity: critical}}
	w.expect(while, "n1: +disk")
	w.nodes[2].side = 1
	for _, n := range w.expect(while, "n1: +n3", "n3: +n1 +n2") { // n1 cannot see the disk, and does not call it mended
		want := map[string]string{"n1": "has 2 of 3 nodes; it does not reach n3.", "n3": "has 1 of 3 nodes; it does not reach n1, n2."}[n.By.Node]
		if text := Write(n, Cluster{ID: "c"}, "", epoch, 4000).Text; !strings.Contains(text, "Seen by "+n.By.Node) || !strings.Contains(text, want) {
			t.Errorf("it does not say whose view it is:\n%s", text)
		}
	}
	w.nodes[2].side = 0
	w.expect(while, "n1: -n1 -n2 -n3")
}

func TestFlappingIsDamped(t *testing.T) {
	for period, most := range map[time.Duration]int{20 * time.Second: 1, 2 * time.Minute: 3, 10 * time.Minute: 7} {
		w := newWorld(t, 1, 1)
		for w.now < 4*time.Hour {
			w.begin("web")
			w.run(period)
			w.end("web")
			w.run(period)
		}
		if len(w.got) == 0 || len(w.got) > most {
			t.Errorf("on and off for %v each: %d messages, want 1 to %d", period, len(w.got), most)
		}
		w.expect(holdMax+flapMemory, "n1: -web")
		w.begin("web")
		if got := w.expect(while, "n1: +web"); got[0].Items[0].Flapping {
			t.Error("flapping is never forgotten")
		}
	}
}

func TestWhatCouldNotBeSentIsSentLaterWithItsTime(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.down = true
	w.begin("web")
	w.expect(while)
	w.end("web")
	w.expect(while)
	writes := w.writes
	if w.expect(time.Hour); w.writes > writes || len(w.ledger().Failing) != 1 {
		t.Errorf("%d writes while it fails, and the ledger has %v", w.writes-writes, w.ledger().Failing)
	}
	w.nodes[0].teller, w.down = nil, false // the queue outlives its writer
	got := w.expect(30*time.Second, "n1: +web", "n1: -web")
	if text := Write(got[0], Cluster{ID: "c"}, "", epoch.Add(w.now), 4000).Text; !strings.Contains(text, "Since: 2030-01-01 00:00:00 UTC") || !strings.Contains(text, "late") {
		t.Errorf("the first message is:\n%s", text)
	}
	if l := w.ledger(); len(l.Failing)+len(l.Queue) > 0 {
		t.Errorf("the ledger still has %+v", l)
	}
}

func TestTheQueueAndTheLedgerAreBounded(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.spec.After, w.down = "5s", true
	const rounds = 45
	for i := range rounds {
		for j := range 2 {
			w.problems = append(w.problems, Problem{ID: fmt.Sprint(i, "/", j), Severity: "warning", Namespaced: true, Cause: strings.Repeat("<", 5000)})
		}
		w.run(12 * time.Second)
	}
	if text, _ := json.Marshal(w.ledger().Queue); len(text) > queueBytesMax+100 {
		t.Errorf("the queue has %d bytes", len(text))
	}
	w.down = false
	w.run(retryMax)
	dropped := 0
	for _, n := range w.got {
		dropped += int(n.Dropped)
	}
	if dropped == 0 || dropped+len(w.got) != rounds {
		t.Errorf("%d messages arrived and told of %d dropped ones, want %d in all", len(w.got), dropped, rounds)
	}
	for i := range 2 * toldMax {
		w.problems = append(w.problems, Problem{ID: fmt.Sprint("crowd", i), Severity: critical, Namespaced: true})
	}
	w.run(time.Minute)
	w.begin("disk")
	if w.expect(time.Minute, "n1: +disk"); len(w.ledger().Told) > toldMax {
		t.Errorf("the ledger has %d problems", len(w.ledger().Told))
	}
}

func TestTheNodeWithAWayOutSends(t *testing.T) {
	w := newWorld(t, 1, 5)
	w.nodes[0].old = true
	for _, n := range w.nodes[:4] {
		n.walled = true
	}
	w.begin("web")
	w.expect(while, "n2: +web")
}

func TestAFullDiskDoesNotSilence(t *testing.T) {
	for nodes, sender := range map[int]string{1: "n1", 2: "n2"} {
		w := newWorld(t, 1, nodes)
		w.nodes[0].full = true
		w.begin("disk")
		w.expect(while, sender+": +disk")
		w.nodes[0].full = false
		w.end("disk")
		w.expect(while, "n1: -disk")
	}
}

func TestANodeThatCouldNotStoreDoesNotTellWhatItLastSaw(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.nodes[0].full, w.nodes[0].frozen = true, []Problem{{ID: "ghost", Severity: critical}}
	w.expect(while)
	w.nodes[0].full = false
	w.expect(2 * time.Second)
	w.nodes[0].frozen = nil
	w.expect(while)
}

func TestHeartbeats(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.spec = state.ReceiverSpec{Type: state.ReceiverHeartbeat}
	w.begin("web")
	w.expect(10 * time.Minute)
	w.nodes[0].teller, w.nodes[1].walled = nil, true
	if w.expect(10 * time.Minute); w.beats != 20 || w.writes != 0 {
		t.Errorf("%d heartbeats and %d writes in 20 minutes", w.beats, w.writes)
	}
	for _, w.down = range []bool{true, false} {
		if w.run(while); len(w.ledger().Failing) > 0 != w.down {
			t.Errorf("down: %v, and the ledger has %v", w.down, w.ledger().Failing)
		}
	}
}

func TestTheLedgerOfAFormerMemberGoes(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.begin("web")
	w.expect(while, "n1: +web")
	w.nodes = w.nodes[1:]
	w.end("web")
	if w.expect(while, "n2: -web"); len(w.nodes[0].status().Ledgers) != 1 {
		t.Errorf("the ledgers are %v", w.nodes[0].status().Ledgers)
	}
}

func TestPlain(t *testing.T) {
	if have, want := Plain("a\r\nBcc: x\x1b[31m\u202e\u2028\xfféééé", 21), "a Bcc: x [31m ?é..."; have != want {
		t.Errorf("%q, want %q", have, want)
	}
}
