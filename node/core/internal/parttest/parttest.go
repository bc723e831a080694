// Package parttest lets a part of the core be tested without the parts after it. It gives a test a real
// replica, a roster of members that exist only in what the node is told, and a catalog.
package parttest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/edits"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/replica"
	"holon/p2p/swim"
)

// Node is the start of a core. A test adds its part, and those between the catalog and that.
type Node struct {
	Env     *step.Env
	Roster  *roster.Roster
	Catalog *catalog.Catalog
	Cluster *workload.Cluster
	Names   []string // of all members, this node first
	Parts   []Part   // that Settle steps after the roster

	// Readers get the changed records of their resources, and ReadAll, if it is set, then gets every one.
	Readers map[string]func(state.Key, *crdt.Record) error
	ReadAll func(state.Key, *crdt.Record)

	t       testing.TB
	replica *replica.Replica
	objects int
}

// RankDelay is that of the roster, for parts that need one too.
const RankDelay = 400 * time.Millisecond

// Room is what a node has for pods unless it says otherwise.
var Room = state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 100}

// New makes node n0 among n1, n2 and so on, all of them alive and counted.
func New(t testing.TB, members int) *Node {
	t.Helper()
	n := &Node{t: t, Env: &step.Env{Node: "n0", Kinds: state.Builtin(), Now: time.Hour, Booted: time.Hour, Clocks: clock.New("n0")}}
	n.Env.Edits = edits.Edits{Book: book{n}}
	empty := func(string, func(string, []byte) error) error { return nil }
	var err error
	n.Roster, err = roster.New(n.Env, roster.Config{Peer: "p0", Epoch: 1, Swim: swim.LAN(), Level: state.Level, RankDelay: RankDelay}, empty)
	if err != nil {
		t.Fatal(err)
	}
	n.replica, _, err = replica.New(replica.Config{ID: crdt.ReplicaID{1}, Epoch: 1}, n.Env.Now, n.Roster.Neighbours(), empty, func(state.Key, *crdt.Record) {})
	if err != nil {
		t.Fatal(err)
	}
	n.Env.Records, n.Catalog = n.replica, catalog.New(n.Env, n.Roster)
	n.Cluster = &workload.Cluster{Env: n.Env, Roster: n.Roster, Statuses: n.Roster.Statuses, Catalog: n.Catalog}
	if n.Cluster.Votes, err = votes.New(n.Env, n.Roster, n.Catalog, votes.Config{Peer: "p0"}, empty); err != nil {
		t.Fatal(err)
	}
	n.Readers = n.Catalog.Readers()
	for i := range members {
		n.Names = append(n.Names, fmt.Sprint("n", i))
		n.Roster.Assume(state.Member{Name: n.Names[i], Peer: fmt.Sprint("p", i)}, n.Env.Now)
	}
	n.Roster.Step()
	return n
}

// Put stores an object, given in JSON's values, and returns its UID.
func (n *Node) Put(key state.Key, value map[string]any) crdt.UID {
	n.t.Helper()
	registers, err := n.Env.Kinds.Of(key).Flatten(value)
	if err != nil {
		n.t.Fatal(err)
	}
	n.objects++
	uid := crdt.UID{1, byte(n.objects >> 8), byte(n.objects)}
	if live := n.replica.Record(key).Live(); live != nil {
		uid = live.UID
	}
	if err := n.Env.Set(key, uid, registers); err != nil {
		n.t.Fatal(err)
	}
	return uid
}

// Say gives the node the next status of a member, or of itself. It fills in the name and the version,
// and a runtime with Room.
func (n *Node) Say(node string, s state.NodeStatus) {
	s.Runtime, s.Allocatable = "fake", cmp.Or(s.Allocatable, Room)
	s.Node, s.Epoch, s.Seq, s.Level = node, 1, 1, cmp.Or(s.Level, state.Level)
	if before := n.Roster.Statuses.Of(node); before != nil {
		s.Seq = before.Seq + 1
	}
	if m, _ := n.Roster.Member(node); node != n.Env.Node {
		n.Roster.Statuses.Put(m.Peer, &s)
	} else {
		n.Roster.Statuses.Publish(&s)
	}
}

// Runs has a node say that it has these runs and no others.
func (n *Node) Runs(node string, runs ...state.RunStatus) {
	slices.SortFunc(runs, func(a, b state.RunStatus) int { return cmp.Compare(a.Run, b.Run) })
	n.Say(node, state.NodeStatus{Runs: runs})
}

// Idle has every member say that it has room and runs nothing.
func (n *Node) Idle() {
	for _, node := range n.Names {
		n.Runs(node)
	}
}

// Becomes gives the node a verdict of its failure detector.
func (n *Node) Becomes(node string, to swim.State) {
	m, _ := n.Roster.Member(node)
	n.Roster.Observe(swim.Change{ID: swim.ID(m.Peer), From: m.State, To: to})
	n.Roster.Step()
}

// Suspects, Loses and Regains are the usual verdicts.
func (n *Node) Suspects(node string) { n.Becomes(node, swim.Suspect) }
func (n *Node) Loses(node string)    { n.Becomes(node, swim.Unreachable) }
func (n *Node) Regains(node string)  { n.Becomes(node, swim.Alive) }

// MeetsNamesake has another machine come into reach that has joined under this node's name after it.
func (n *Node) MeetsNamesake() {
	n.Roster.Assume(state.Member{Name: n.Env.Node, Peer: "namesake", Born: crdt.Stamp{Time: 1}}, n.Env.Now)
	n.Roster.Observe(swim.Change{ID: "namesake", To: swim.Unreachable})
	n.Roster.Observe(swim.Change{ID: "namesake", To: swim.Alive})
}

// Part is what the core calls in each Step.
type Part interface {
	Step()
	Follow()
}

// settleSteps bounds how often Settle steps the parts.
const settleSteps = 20

// Settle lets some time pass, and steps the roster and the parts in order until they note nothing more.
func (n *Node) Settle(after time.Duration) {
	n.t.Helper()
	n.Env.Now += after
	for range settleSteps {
		noted := n.Env.Journal.Len()
		n.Roster.Step()
		for _, p := range n.Parts {
			p.Step()
		}
		for _, p := range n.Parts {
			p.Follow()
		}
		if n.Env.Journal.Len() == noted {
			return
		}
	}
	n.t.Fatalf("the parts still note changes after %d steps", settleSteps)
}

// Unnoted makes a change and drops its entries from the journal, as if the part had forgotten to note it.
func (n *Node) Unnoted(change func()) {
	before := n.Env.Journal
	change()
	n.Env.Journal = before
}

// Facts counts the facts with a reason so far.
func (n *Node) Facts(reason string) (count int) {
	for _, f := range n.Env.Out.Facts {
		count += step.Count(f.Reason == reason)
	}
	return count
}

// Plant checks that an audit finds nothing, plants a fault, and checks that a finding then contains want.
func Plant(t testing.TB, audit func(step.Say), want string, fault func()) {
	t.Helper()
	audit(func(format string, args ...any) { t.Errorf("found before the fault: "+format, args...) })
	fault()
	var found []string
	audit(func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) })
	if !slices.ContainsFunc(found, func(f string) bool { return strings.Contains(f, want) }) {
		t.Errorf("the audit finds %q, want one with %q", found, want)
	}
}

type book struct{ n *Node }

func (b book) Record(key state.Key) *crdt.Record                      { return b.n.replica.Record(key) }
func (b book) Replica() crdt.ReplicaID                                { return b.n.replica.ID() }
func (b book) Author(id crdt.ReplicaID) string                        { return b.n.Roster.Statuses.Author(id) }
func (b book) Due(state.Key, *crdt.Object, map[string][]byte)         {}
func (b book) Await(state.Key, *crdt.Object, map[string][]byte) error { return nil }

func (b book) Tell(warning bool, about state.Key, reason, format string, args ...any) {
	b.n.Env.Tell(warning, about, reason, format, args...)
}

// Write fails with the error of a reader, since a test does not mean to write a record that is invalid.
func (b book) Write(key state.Key, change func(*crdt.Record, crdt.Write) (*crdt.Record, error)) error {
	out, err := b.n.replica.Write(b.n.Env.Now, key, change)
	for _, ch := range out.Changed {
		b.n.Env.Journal.NoteKey(step.ObjectChanged, ch.Key)
		if read := b.n.Readers[ch.Key.Resource()]; read != nil {
			err = cmp.Or(err, read(ch.Key, ch.Record))
		}
		if b.n.ReadAll != nil {
			b.n.ReadAll(ch.Key, ch.Record)
		}
	}
	return err
}
