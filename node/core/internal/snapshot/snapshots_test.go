package snapshot

import (
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/show"
)

var nightly = state.MakeKey(state.Snapshots, "", "nightly")

// node has the Snapshot nightly, which asks every member for a copy.
type node struct {
	*parttest.Node
	c     *Controller
	write Order
	kept  state.SnapshotCopy
}

func newNode(t *testing.T, members int) *node {
	n := &node{Node: parttest.New(t, members)}
	n.c = New(n.Env, n.Roster, show.New(n.Cluster, nil, nil, nil).Board())
	n.Readers[state.Snapshots], n.Parts = n.c.ReadSnapshot, []parttest.Part{n.c}
	uid := n.Apply(nightly, "metadata: {name: nightly}")
	n.write, n.kept = Order{UID: uid, Name: "nightly"}, state.SnapshotCopy{UID: uid, State: state.CopyKept}
	return n
}

// expect lets time pass, and checks what is ordered.
func (n *node) expect(t *testing.T, after time.Duration, want ...Order) {
	t.Helper()
	n.Env.Now += after
	n.c.Step()
	if got := n.c.Take(); !slices.Equal(got, want) {
		t.Fatalf("ordered %+v, want %+v", got, want)
	}
}

func TestAFileIsWrittenOnceAndReportedWhenItIsDurable(t *testing.T) {
	n := newNode(t, 1)
	n.expect(t, 0) // it may be there already
	n.c.Found(nil)
	n.expect(t, 0, n.write)
	if said := n.c.Report(); len(said) != 1 || said[0].State != state.CopyWriting {
		t.Errorf("while it is written the node says %+v", said)
	}
	n.c.Ended(n.write, n.kept)
	if n.expect(t, time.Hour); !slices.Equal(n.c.Report(), []state.SnapshotCopy{n.kept}) {
		t.Errorf("afterwards it says %+v", n.c.Report())
	}
}

func TestAFailureIsRetriedAfterAPauseAndSaidOnce(t *testing.T) {
	n := newNode(t, 1)
	n.c.Found(nil)
	n.expect(t, 0, n.write)
	for range 2 {
		n.c.Ended(n.write, state.SnapshotCopy{UID: n.write.UID, State: state.CopyFailed, Message: "the disk is full"})
		n.expect(t, copyRetry-1)
		n.expect(t, 1, n.write)
	}
	if got := n.Facts("CopyFailed"); got != 1 {
		t.Errorf("it was said %d times", got)
	}
}

func TestAFileWaitsAWhileForTheFirstSync(t *testing.T) {
	n := newNode(t, 2)
	n.c.Found(nil)
	n.expect(t, 0)
	n.expect(t, copyPatience, n.write)
}

func TestAFileGoesOnlyOnceItsSnapshotIsDeletedAndPeersAreTold(t *testing.T) {
	n := newNode(t, 1)
	n.c.Found([]state.SnapshotCopy{n.kept, {UID: crdt.UID{9}, State: state.CopyKept}}) // of the second nothing is known
	n.Say("n0", state.NodeStatus{Copies: n.c.Report()})
	n.Delete(nightly)
	n.expect(t, 0)
	n.Say("n0", state.NodeStatus{Copies: n.c.Report()})
	remove := Order{UID: n.write.UID, Name: "nightly", Remove: true}
	n.expect(t, 0, remove)
	n.c.Ended(remove, state.SnapshotCopy{})
	n.expect(t, time.Hour)
}

func TestCopiesAreWhatEachNodeSaidLast(t *testing.T) {
	n := newNode(t, 3)
	n.Say("n1", state.NodeStatus{Copies: []state.SnapshotCopy{n.kept}})
	n.Loses("n1")
	n.Say("n2", state.NodeStatus{Copies: make([]state.SnapshotCopy, state.SnapshotsMax)})
	got, want := n.c.Copies(nightly), []state.CopyState{state.CopyWaiting, state.CopyKept, state.CopyRefused}
	if !slices.EqualFunc(got, want, func(c state.NodeCopy, s state.CopyState) bool { return c.State == s }) || got[1].InReach {
		t.Errorf("the copies are %+v, want %v with n1 out of reach", got, want)
	}
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(*node){
		"not shown so":     func(n *node) { n.Unnoted(func() { n.Say("n0", state.NodeStatus{Copies: n.c.Report()}) }) },
		"nobody orders it": func(n *node) { clear(n.c.kept) },
	} {
		n := newNode(t, 1)
		n.c.Found([]state.SnapshotCopy{n.kept})
		n.Settle(0)
		parttest.Plant(t, n.c.Audit, want, func() { fault(n) })
	}
}
