package testnet

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// moving is a stage on which a database has its data on one node, and is to move to another.
type moving struct {
	*stage
	claim, set state.Key
	from, to   *Node
}

func newMoving(t *testing.T) *moving {
	m := &moving{stage: newStage(t, 3)}
	m.claim, m.set, m.from = m.withData()
	m.to = m.nodes[(slices.Index(m.nodes, m.from)+1)%len(m.nodes)]
	m.Run(2 * time.Second)
	return m
}

func (m *moving) answer(op core.Op) core.Ack {
	m.t.Helper()
	var got *core.Ack
	m.from.ask(op, func(ack core.Ack) { got = &ack })
	m.within(time.Second, "the source answers", func() bool { return got != nil })
	return *got
}

func (m *moving) begin() {
	m.t.Helper()
	m.ask(m.from, core.MoveVolume{Claim: m.claim, To: m.to.name})
}

func (m *moving) runsOn(n *Node) func() bool {
	return func() bool {
		pods := m.running(m.set)
		return len(pods) == 1 && pods[0].node == n
	}
}

// untilStopped runs up to the moment at which only the last pass is missing.
func (m *moving) untilStopped() {
	m.t.Helper()
	m.within(time.Minute, "the pod stops", func() bool { return len(m.running(m.set)) == 0 })
}

func (m *moving) refuses(op core.Op, words string) {
	m.t.Helper()
	if err := m.answer(op).Err; !errors.Is(err, core.ErrStays) || !strings.Contains(err.Error(), words) {
		m.t.Errorf("%+v: %v, want %q", op, err, words)
	}
}

func (m *moving) volumesOn(n *Node) []string {
	volumes, err := n.host.Volumes()
	if err != nil {
		m.t.Fatal(err)
	}
	return volumes
}

func TestAPodMovesWithItsData(t *testing.T) {
	m := newMoving(t)
	m.begin()
	m.within(time.Minute, "the pod runs on the target", m.runsOn(m.to))
	if got := m.answer(core.LookAtMove{Claim: m.claim}).Moving; got.Phase != core.MoveDone {
		t.Errorf("the source says %+v", got)
	}
	if m.said("VolumeUnused") > 0 {
		t.Error("the user is told to remove the old copy, which goes by itself")
	}
	m.Run(50 * time.Minute)
	if left := m.volumesOn(m.from); len(left) != 1 || !strings.HasSuffix(left[0], state.MovedSuffix) {
		t.Errorf("before an hour has passed, the source has %v", left)
	}
	m.Run(15 * time.Minute)
	if left := m.volumesOn(m.from); len(left) > 0 {
		t.Errorf("after an hour, the source still has %v", left)
	}
}

func TestTheOldCopyStaysWhileTheNewNodeIsAway(t *testing.T) {
	m := newMoving(t)
	m.begin()
	m.within(time.Minute, "the pod runs on the target", m.runsOn(m.to))
	m.crash(m.to, true)
	m.Run(70 * time.Minute)
	if left := m.volumesOn(m.from); len(left) != 1 {
		t.Errorf("the source has %v", left)
	}
}

func TestAMoveThatEndsEarlyLeavesThePodAtTheSource(t *testing.T) {
	for name, mishap := range map[string]func(*moving){
		"it is cancelled":             func(m *moving) { m.ask(m.from, core.CancelMove{Claim: m.claim}) },
		"the source loses power":      func(m *moving) { m.crash(m.from, true); m.from.start() },
		"the source's daemon is gone": func(m *moving) { m.crash(m.from, false); m.from.start() },
		"the target loses power":      func(m *moving) { m.crash(m.to, true); m.Run(20 * time.Second); m.to.start() },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMoving(t)
			m.begin()
			m.untilStopped()
			mishap(m)
			m.within(time.Minute, "the pod runs at the source again", m.runsOn(m.from))
			m.always(20*time.Second, "it stays there", m.runsOn(m.from))
			m.begin()
			m.within(time.Minute, "another attempt succeeds", m.runsOn(m.to))
		})
	}
}

func TestAMoveIsRefusedWithItsReason(t *testing.T) {
	m := newMoving(t)
	to := slices.Index(m.nodes, m.to) + 1
	m.refuses(core.MoveVolume{Claim: m.claim, To: m.from.name}, "already")
	m.refuses(core.MoveVolume{Claim: m.claim, To: "n9"}, "no member named n9")

	m.downgrade(to, state.DataLevel-1)
	m.refuses(core.MoveVolume{Claim: m.claim}, "not supported by the version of holon on "+m.to.name)
	m.downgrade(to, state.Level)

	m.crash(m.to, true)
	m.Run(10 * time.Second)
	m.refuses(core.MoveVolume{Claim: m.claim, To: m.to.name}, "unreachable")
	m.to.start()
	m.Run(10 * time.Second)

	borrowing := claiming("v")
	borrowing["volumes"] = []any{map[string]any{"name": "data", "hostPath": map[string]any{"path": "/volumes/" + claimed(m.from, "v").Volume + "/sub"}}}
	m.put(m.from, deployment("borrower"), map[string]any{"spec": map[string]any{"replicas": int64(0), "template": map[string]any{"spec": borrowing}}})
	m.refuses(core.MoveVolume{Claim: m.claim}, "as a hostPath")
	m.from.remove(deployment("borrower"))

	pinned := claiming("v")
	pinned["nodeName"] = m.from.name
	m.put(m.from, state.MakeKey(state.Pods, "default", "reader"), map[string]any{"spec": pinned})
	m.Run(5 * time.Second)
	m.refuses(core.MoveVolume{Claim: m.claim, To: m.to.name}, "its pods cannot run on "+m.to.name)
	m.always(5*time.Second, "the pod was left alone", m.runsOn(m.from))
}

func TestTheClaimsOfOnePodMoveTogether(t *testing.T) {
	m := newMoving(t)
	other := state.MakeKey(state.Claims, "default", "w")
	m.volumes.putClaim(m.from, other)
	both := claiming("v")
	both["volumes"] = []any{
		map[string]any{"name": "v", "persistentVolumeClaim": map[string]any{"claimName": "v"}},
		map[string]any{"name": "w", "persistentVolumeClaim": map[string]any{"claimName": "w"}},
	}
	web := deployment("web")
	m.put(m.from, web, map[string]any{"spec": map[string]any{"replicas": int64(1), "template": map[string]any{"spec": both}}})
	m.within(20*time.Second, "the second pod runs", m.whole(web, 1))
	m.Run(2 * time.Second)

	if got := m.answer(core.MoveVolume{Claim: other, To: m.to.name}); got.Err != nil || !slices.Equal(got.Moving.Claims, []state.Key{m.claim, other}) {
		t.Fatalf("%v, %+v", got.Err, got.Moving)
	}
	m.within(time.Minute, "both pods run on the target", func() bool {
		return m.runsOn(m.to)() && m.whole(web, 1)() && m.running(web)[0].node == m.to
	})
}

// A bare Pod that has finished may have seeded or wiped a database, so it must not run again.
func TestAFinishedPodOutlastsWhatStopsTheOthers(t *testing.T) {
	m := newMoving(t)
	seed, once := state.MakeKey(state.Pods, "default", "seed"), claiming("v")
	once["restartPolicy"], once["containers"] = "Never", []any{map[string]any{"name": "app", "image": "done"}}
	m.put(m.from, seed, map[string]any{"spec": once})
	m.within(10*time.Second, "the pod runs", m.whole(seed, 1))
	m.Run(5 * time.Second)
	m.refuses(core.MoveVolume{Claim: m.claim}, "seed has finished")

	m.put(m.from, m.claim, map[string]any{"metadata": map[string]any{"annotations": map[string]any{valid.BackupModeAnnotation: "stop"}}})
	m.put(m.from, state.MakeKey(state.BackupTargets, "", "b"), targetSpec("b", false))
	m.untilStopped()
	m.always(30*time.Second, "the finished pod does not run", m.whole(seed, 0))
	if !m.runsOn(m.from)() {
		t.Error("the database has not started again after its backup")
	}
}
