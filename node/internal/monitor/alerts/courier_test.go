package alerts

import (
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
)

func TestARefusedMessageHoldsUpNoOther(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.answers = func(o *Order) Answer {
		if id := o.Message.Items[0].ID; id != "web" {
			return Answer{Failure: "400 for " + id, Refused: true}
		}
		return Answer{}
	}
	for _, id := range []string{"odd", "odder"} {
		w.begin(id)
		w.expect(time.Hour)
	}
	if l := w.ledger(); len(l.Failing) != 1 || len(l.Queue) != 2 {
		t.Fatalf("while nothing gets through, the ledger is %+v", l)
	}
	w.begin("web")
	if got := w.expect(90*time.Second, "n1: +web"); got[0].Dropped != 2 {
		t.Errorf("it tells of %d dropped messages", got[0].Dropped)
	}
	if l := w.ledger(); len(l.Failing)+len(l.Queue) > 0 {
		t.Errorf("the ledger still has %+v", l)
	}
}

// Telegram answers 400 for a chat that the bot has not joined yet, just as for a message that it dislikes.
func TestAReceiverThatRefusesEverythingLosesNothing(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.answers = func(*Order) Answer { return Answer{Failure: "400", Refused: true} }
	w.begin("web")
	w.expect(while)
	w.end("web")
	w.expect(while)
	w.answers = nil
	if got := w.expect(2*retryMax, "n1: +web", "n1: -web"); got[0].Items[0].Change != state.ProblemBegan || got[1].Dropped > 0 {
		t.Errorf("it got %+v", got)
	}
}

func TestNoNodeAsksBeforeTheReceiverWants(t *testing.T) {
	for _, kind := range []string{state.ReceiverWebhook, state.ReceiverHeartbeat} {
		w, asked := newWorld(t, 1, 3), 0
		w.spec.Type = kind
		w.answers = func(*Order) Answer {
			if asked++; asked == 1 {
				return Answer{Failure: "429", Wait: 20 * time.Minute}
			}
			return Answer{}
		}
		w.begin("web")
		if w.expect(19 * time.Minute); asked != 1 || len(w.ledger().Failing) != 1 {
			t.Errorf("%s: it was asked %d times, and the ledger has %v", kind, asked, w.ledger().Failing)
		}
		if w.run(while); len(w.got)+w.beats == 0 || len(w.ledger().Failing) > 0 {
			t.Errorf("%s: nothing arrived after the pause, or the ledger has %v", kind, w.ledger().Failing)
		}
	}
}

func TestAnAddressThatMissesMailIsAProblemUntilItIsMended(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.spec.Type, w.spec.To = state.ReceiverEmail, []string{"alice", "bob"}
	w.answers = func(*Order) Answer { return Answer{Missed: []Miss{{Address: "bob", Why: "550"}}} }
	w.begin("web")
	w.expect(while, "n1: +web")
	w.start(w.nodes[0])
	if w.expect(time.Hour); len(w.ledger().Failing) != 1 || !w.ledger().Failing[0].Partial {
		t.Fatalf("the ledger has %v", w.ledger().Failing)
	}
	w.nodes[1].teller.Mended()
	w.nodes[1].last = nil
	if w.expect(while); len(w.ledger().Failing) > 0 {
		t.Errorf("after a good test the ledger has %v", w.ledger().Failing)
	}
}

func TestAFullMailboxGetsItsMailLater(t *testing.T) {
	w, full, bobs := newWorld(t, 1, 1), true, 0
	w.spec.Type, w.spec.To = state.ReceiverEmail, []string{"alice", "bob"}
	w.answers = func(o *Order) Answer {
		switch {
		case full && o.To == nil:
			return Answer{Missed: []Miss{{Address: "bob", Why: "452", Passing: true}}}
		case full:
			return Answer{Failure: "452"}
		case slices.Equal(o.To, []string{"bob"}):
			bobs++
		}
		return Answer{}
	}
	w.begin("web")
	w.expect(while, "n1: +web")
	w.begin("db")
	w.expect(while, "n1: +db")
	full = false
	if w.expect(2*retryMax, "n1: +db", "n1: +web"); bobs != 2 || len(w.ledger().Failing) > 0 {
		t.Errorf("%d messages were for bob alone, and the ledger has %v", bobs, w.ledger().Failing)
	}
}
