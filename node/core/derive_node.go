package core

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/p2p"
	"holon/p2p/swim"
)

// madeNode is what the face of a Node was made of.
type madeNode struct {
	token  uint64
	live   bool
	peer   p2p.PeerID
	state  swim.State
	status string            // encoded, without its runs
	from   *state.NodeStatus // what that was encoded from; the face does not depend on it
	beat   int64             // its wall clock, in steps of beatShown
	since  Instant
	lostAt string
	subnet netip.Prefix
}

// beatShown is how often a Node is shown anew only because it was heard again, as by a
// kubelet: whoever watches is woken by it.
const beatShown = 5 * time.Minute

// dueNodes lists the nodes whose faces may have changed: those that were touched,
// or all that have a record or had one.
func (c *Core) dueNodes() []string {
	due := map[string]bool{}
	for key := range c.index.keys {
		if key.Resource() == state.Nodes {
			_, _, name := key.Split()
			due[name] = true
		}
	}
	if c.todo.has(toShowAll) {
		for name := range c.index.nodes {
			due[name] = true
		}
		for name := range c.derived.nodes {
			due[name] = true
		}
	}
	return slices.Sorted(maps.Keys(due))
}

// deriveNode publishes a Node that has a record, or takes it back. It returns false if the node is known to be as it was.
func (c *Core) deriveNode(name string) (changed bool) {
	key := state.MakeKey(state.Nodes, "", name)
	before, shown := c.derived.nodes[name]
	n, ok := c.index.nodes[name]
	if !ok {
		if shown {
			delete(c.derived.nodes, name)
			c.takeBack(key)
		}
		return true
	}
	status, b := c.statusOf(name), c.members.byName[name]
	now := madeNode{token: c.replica.Stored(key).Token(), live: c.live(name), status: before.status, from: status, subnet: c.subnetOf(name)}
	if status != before.from {
		now.status, before.from = withoutRuns(status), status
	}
	if status != nil {
		now.beat = status.Wall / beatShown.Milliseconds()
	}
	if b != nil {
		now.peer, now.state = b.peer, b.state
	}
	if !now.live && b != nil {
		now.since, now.lostAt = b.since, before.lostAt // clocks are set, and it stays lost since then
		if !shown || before.since != b.since {
			now.lostAt = c.clocks.Shown(b.since)
		}
	}
	if c.derived.nodes[name] = now; shown && now == before {
		return false
	}
	v := state.NodeView{
		Node: n, Status: status, Live: now.live, Labels: nodeLabels(name, n.Labels, status), Subnet: now.subnet, LostAt: now.lostAt,
	}
	if b != nil {
		v.Peer, v.Unreachable = string(b.peer), "the node is "+b.state.String()
	}
	c.publish(key, state.NodeFace(v), now.token)
	return true
}

// withoutRuns spells what a node says of itself, but for what it runs and what time it is.
func withoutRuns(s *state.NodeStatus) string {
	if s == nil {
		return ""
	}
	bare := *s
	bare.Runs, bare.Copies, bare.Scaled, bare.Seq, bare.Wall = nil, nil, nil, 0, 0
	return string(bare.Encode())
}

// nodeLabels are what users wrote and what every node has.
func nodeLabels(name string, stored map[string]string, s *state.NodeStatus) map[string]string {
	labels := map[string]string{"kubernetes.io/hostname": name}
	if s != nil && s.OS != "" {
		for _, label := range state.OSLabels {
			labels[label] = s.OS
		}
		for _, label := range state.ArchLabels {
			labels[label] = s.Arch
		}
	}
	maps.Copy(labels, stored)
	return labels
}
