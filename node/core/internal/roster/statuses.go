package roster

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/frame"
	"holon/node/core/internal/step"
	"holon/p2p"
)

// Statuses holds what each node says of itself (class B). Only the owner writes its own; the newest
// (epoch, seq) wins. What its methods return is shared: read only.
type Statuses struct {
	env    *step.Env
	roster *Roster
	own    *state.NodeStatus
	byNode map[string]*state.NodeStatus
	// fresh tells whether a node's status was heard since the node was last out
	// of reach. A status from before must not say that a home is ready.
	fresh map[string]bool
	runIndex
}

func newStatuses(env *step.Env, ro *Roster) *Statuses {
	return &Statuses{env: env, roster: ro, own: &state.NodeStatus{}, byNode: map[string]*state.NodeStatus{}, fresh: map[string]bool{}, runIndex: newRunIndex()}
}

// Own is this node's status as it was sent last. Its Seq is 0 before the first.
func (st *Statuses) Own() *state.NodeStatus { return st.own }

// Of is what a node says of itself; nil if nothing is known.
func (st *Statuses) Of(node string) *state.NodeStatus {
	if node == st.env.Node {
		return st.own
	}
	return st.byNode[node]
}

// All yields every known status, also of nodes that are unreachable, in no particular order.
func (st *Statuses) All() iter.Seq2[string, *state.NodeStatus] {
	return func(yield func(string, *state.NodeStatus) bool) {
		for node, s := range st.byNode {
			if !yield(node, s) {
				return
			}
		}
		yield(st.env.Node, st.own)
	}
}

// Fresh reports whether another node's status was heard since that node was last unreachable.
func (st *Statuses) Fresh(node string) bool { return st.fresh[node] }

// Believed reports whether what a node has said of itself still holds.
func (st *Statuses) Believed(node string) bool {
	return node == st.env.Node || st.roster.Live(node) && st.fresh[node]
}

// Author names the node that writes under a replica ID.
func (st *Statuses) Author(id crdt.ReplicaID) string {
	if id == st.env.Records.ID() {
		return st.env.Node
	}
	for _, name := range step.SortedKeys(st.byNode) {
		if st.byNode[name].Replica == id {
			return name
		}
	}
	return fmt.Sprintf("replica %s", id)
}

// forget drops what a node said.
func (st *Statuses) forget(node string) {
	st.move(node, st.byNode[node], nil)
	delete(st.byNode, node)
	st.doubt(node)
}

// doubt marks what a node said as possibly out of date.
func (st *Statuses) doubt(node string) { st.fresh[node] = false }

// NoteVersion asks a peer for its status if it has a newer one than is known here.
func (st *Statuses) NoteVersion(peer p2p.PeerID, epoch, seq uint64) {
	b := st.roster.byPeer[peer]
	if b == nil || seq == 0 {
		return
	}
	if have := st.byNode[b.Name]; !st.fresh[b.Name] || have == nil || epoch > have.Epoch || epoch == have.Epoch && seq > have.Seq {
		st.ask(peer)
	}
}

// ask asks a peer for its status. The body is an empty map.
func (st *Statuses) ask(peer p2p.PeerID) { st.env.Send(peer, []byte{frame.StatusAsk, 0xa0}) }

// Receive takes a Status or StatusAsk frame.
func (st *Statuses) Receive(from p2p.PeerID, data []byte) error {
	if data[0] == frame.StatusAsk {
		st.send(from)
		return nil
	}
	s, err := st.readStatus(from, data[1:])
	if err == nil {
		st.Put(from, s)
	}
	return err
}

func (st *Statuses) readStatus(from p2p.PeerID, data []byte) (*state.NodeStatus, error) {
	if b := st.roster.byPeer[from]; b != nil {
		return b.statuses.Read(data)
	}
	return state.DecodeStatus(data)
}

// Put takes a peer's status, unless a newer one is known.
func (st *Statuses) Put(from p2p.PeerID, s *state.NodeStatus) {
	b := st.roster.byPeer[from]
	if b == nil || b.Name != s.Node || st.roster.byName[s.Node] != b || s.Node == st.env.Node {
		return // only the member that has a name speaks for it
	}
	have, fresh := st.byNode[s.Node], st.fresh[s.Node]
	switch {
	case have == nil || s.Newer(have):
		st.roster.Levels.hear(from, s.Level)
		st.byNode[s.Node] = s
	case s.Epoch != have.Epoch || s.Seq != have.Seq || fresh:
		return
	}
	st.fresh[s.Node] = true
	st.env.Clocks.Hear(s.Node, s.Wall, st.env.Now)
	st.replace(s.Node, have, st.byNode[s.Node], !fresh)
}

// Publish makes a status this node's own, and sends it to every peer that is live or connected. One that seems unreachable may still
// hear this node, and would go on believing its last status.
func (st *Statuses) Publish(next *state.NodeStatus) {
	before := st.own
	st.own = next
	st.replace(st.env.Node, before, next, false)
	st.send(st.roster.partners()...)
}

func (st *Statuses) send(to ...p2p.PeerID) {
	if st.own.Seq == 0 || len(to) == 0 {
		return // not observed anything yet
	}
	told := *st.own
	told.Wall = st.env.Clocks.Own(st.env.Now) // it has gone on since
	data := append([]byte{frame.Status}, told.Encode()...)
	for _, peer := range to {
		st.env.SendEarly(peer, data)
	}
}

// replace indexes a node's new status and notes how it differs from the one before, which may be nil.
// If the node was not trusted until now, everything that it says is news.
func (st *Statuses) replace(node string, before, after *state.NodeStatus, distrusted bool) {
	j := &st.env.Journal
	j.NoteNode(step.StatusHeard, node)
	if before != after {
		for _, r := range st.move(node, before, after) {
			st.noteRun(r)
		}
	}
	if before == nil || !sameNode(before, after) {
		j.Note(step.NodeChanged)
	} else if distrusted {
		j.Note(step.ReachChanged)
	}
	if before == nil {
		before = &state.NodeStatus{}
	}
	if distrusted || before.HostIP != after.HostIP || !slices.Equal(before.Unheard, after.Unheard) {
		j.Note(step.RouteChanged)
	}
	if !slices.Equal(before.Lacks, after.Lacks) {
		j.NoteNode(step.LacksChanged, node)
	}
	if distrusted || !before.Floating.Equal(&after.Floating) {
		j.Note(step.FloatsReported)
	}
	if !slices.Equal(before.Copies, after.Copies) {
		j.Note(step.CopiesReported)
	}
	if !slices.EqualFunc(before.Scaled, after.Scaled, state.Scaled.Equal) {
		j.Note(step.ScalingReported)
	}
	if distrusted || before.HostIP != after.HostIP {
		for i := range after.Runs {
			st.noteRun(st.indexed(&after.Runs[i]))
		}
	}
}

func (st *Statuses) noteRun(r *state.RunStatus) {
	if r.Refused != "" {
		st.env.Journal.NoteSlot(step.RunRefused, r.Slot)
	} else {
		st.env.Journal.NoteSlot(step.RunChanged, r.Slot)
	}
}

// sameNode reports whether two statuses say the same of what every plan depends on.
func sameNode(a, b *state.NodeStatus) bool {
	return a.Draining == b.Draining && a.Allocatable == b.Allocatable && a.HostPortsOnly == b.HostPortsOnly &&
		a.OS == b.OS && a.Arch == b.Arch && a.Level == b.Level && a.Enforcement == b.Enforcement && slices.Equal(a.Conditions, b.Conditions) &&
		slices.EqualFunc(a.Devices, b.Devices, state.Device.Equal) && a.Disks.Able == b.Disks.Able && a.Disks.Reason == b.Disks.Reason
}

// WithoutRuns encodes a status without its runs, copies, autoscalers and time, for comparing.
func WithoutRuns(s *state.NodeStatus) string {
	if s == nil {
		return ""
	}
	bare := *s
	bare.Runs, bare.Copies, bare.Scaled, bare.Seq, bare.Wall = nil, nil, nil, 0, 0
	return string(bare.Encode())
}

func (st *Statuses) audit(say step.Say) {
	fresh := newRunIndex()
	fresh.heirs = st.heirs
	for node, s := range st.All() {
		fresh.move(node, nil, s)
	}
	if !maps.EqualFunc(fresh.runs, st.runs, sameRunsByNode) || !maps.EqualFunc(fresh.bySlot, st.bySlot, sameRuns) {
		say("runs of all nodes are not those of their statuses")
	}
}
