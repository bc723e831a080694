package core

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"holon/crdt/state"
)

// madeNode is what the face of a Node was made of.
type madeNode struct {
	token             uint64
	live              bool
	peer, unreachable string
	status            string // encoded, without its runs
	beat              int64  // its wall clock, in steps of beatShown
	since             Instant
	lostAt            string
	subnet            netip.Prefix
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

// deriveNode publishes a Node that has a record, or takes it back.
func (c *Core) deriveNode(name string) {
	key := state.MakeKey(state.Nodes, "", name)
	n, ok := c.index.nodes[name]
	if !ok {
		if c.derived.nodes[name] {
			delete(c.derived.nodes, name)
			c.takeBack(key)
		}
		return
	}
	v := state.NodeView{Node: n, Status: c.statusOf(name), Live: c.live(name), Labels: nodeLabels(name, n.Labels, c.statusOf(name))}
	b := c.members.byName[name]
	if b != nil {
		v.Peer, v.Unreachable = string(b.peer), "the node is "+b.state.String()
	}
	now := madeNode{token: c.replica.Stored(key).Token(), live: v.Live, peer: v.Peer, unreachable: v.Unreachable, status: withoutRuns(v.Status)}
	v.Subnet = c.subnetOf(name)
	now.subnet = v.Subnet
	if v.Status != nil {
		now.beat = v.Status.Wall / beatShown.Milliseconds()
	}
	if !v.Live && b != nil {
		now.since, now.lostAt = b.since, c.clocks.Shown(b.since)
		if before, ok := c.derived.made[key].(madeNode); ok && before.since == b.since {
			now.lostAt = before.lostAt // clocks are set, and it stays lost since then
		}
		v.LostAt = now.lostAt
	}
	c.derived.nodes[name] = true
	if !c.derived.shownAs(key, now) {
		c.publish(key, state.NodeFace(v), now.token)
	}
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
