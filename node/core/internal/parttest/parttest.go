// Package parttest lets a part of the core be tested without the parts after it. It gives a test a real
// replica, a roster of members that exist only in what the node is told, and a catalog.
package parttest

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/edits"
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

	// Readers get the changed records of their resources, and ReadAll, if it is set, then gets every one.
	Readers map[string]func(state.Key, *crdt.Record) error
	ReadAll func(state.Key, *crdt.Record)

	t       testing.TB
	replica *replica.Replica
	objects int
}

// RankDelay is that of the roster, for parts that need one too.
const RankDelay = 400 * time.Millisecond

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

// Say gives the node the next status of a member, or of itself. It fills in the name and the version.
func (n *Node) Say(node string, s state.NodeStatus) {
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

// Becomes gives the node a verdict of its failure detector.
func (n *Node) Becomes(node string, to swim.State) {
	m, _ := n.Roster.Member(node)
	n.Roster.Observe(swim.Change{ID: swim.ID(m.Peer), From: m.State, To: to})
	n.Roster.Step()
}

// Findings lists what an audit says.
func Findings(audit func(step.Say)) (found []string) {
	audit(func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) })
	return found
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
