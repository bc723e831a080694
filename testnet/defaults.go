package testnet

import (
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core"
)

// defaultsFeature: the cluster is founded with the defaults that are shipped. Every history plays it.
var defaultsFeature = feature{
	name:  "defaults",
	tune:  func(h *history) { h.founder = &thisVersion },
	rises: []string{"Receipts"},
}

// updatesFeature: an earlier release has founded the cluster. Its nodes are updated one by one, and the new defaults adopted.
var updatesFeature = feature{
	name: "updates",
	tune: func(h *history) {
		h.founder = &earlierVersions[randomStream(h.Seed, "founder").IntN(len(earlierVersions))]
	},
	rises: []string{"NodesUpdated", "DefaultsAdopted"},
	join: func(w *World) role {
		return role{operate: w.updates.operate, often: 2, calm: w.updates.updateAll, tend: func() { w.updates.adopt(w.nodes[0], len(defaults.All)) }}
	},
}

// version is how a cluster begins. Its nodes run today's code, and only say that they have an older level.
type version struct {
	defaults defaults.Set
	level    int // 0: today's
}

var (
	thisVersion = version{defaults: defaults.New(defaults.Cluster)}
	// The first is from before there were defaults, and has been updated since: the nodes of its time could not vote.
	earlierVersions = []version{{}, {defaultsOf("0.3.0"), 9}}
)

// defaultsOf adopts what some releases have brought.
func defaultsOf(releases ...string) defaults.Set {
	set := defaults.Set{}
	for _, d := range defaults.All {
		if d.Scope == defaults.Cluster && slices.Contains(releases, d.Release) {
			set[d.Name.Annotation()] = string(defaults.Adopted)
		}
	}
	return set
}

// record is the write with which a founder stores its defaults.
func (v *version) record() core.Mutate {
	annotations := map[string]any{}
	for name, choice := range v.defaults {
		annotations[name] = choice
	}
	registers, err := state.Builtin().Of(defaults.ClusterKey).Flatten(map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if err != nil {
		panic(err) // they are strings
	}
	return core.Mutate{Key: defaults.ClusterKey, Create: true, NewUID: state.DerivedUID("namespace", defaults.ClusterRecord), New: registers}
}

// defaults are the cluster's, as the node's core holds them.
func (n *Node) defaults() defaults.Set {
	set, err := defaults.Read(n.newest[defaults.ClusterKey])
	if err != nil {
		n.w.violate("anytime: %s cannot read the cluster's defaults: %v", n.name, err)
	}
	return set
}

// choose does what `holon defaults adopt` and `decline` do.
func (n *Node) choose(choice defaults.Choice, names ...defaults.Name) {
	annotations := map[string]any{}
	for _, name := range names {
		annotations[name.Annotation()] = string(choice)
	}
	n.w.did("%s: %s %v", n.name, choice, names)
	n.put(defaults.ClusterKey, map[string]any{"metadata": map[string]any{"annotations": annotations}})
}

// updates is the administrator of an older cluster, who does not always wait for the last node before adopting a default.
type updates struct{ part }

func (u *updates) operate(n *Node) {
	if n.level == 0 {
		u.adopt(n, 1+u.rng.IntN(8))
		return
	}
	u.install(n)
	u.w.restart(n)
}

// install takes effect at the node's next start.
func (u *updates) install(n *Node) {
	u.w.did("%s is updated", n.name)
	u.w.Counts.NodesUpdated++
	n.level = 0
}

func (u *updates) updateAll() {
	for _, n := range u.w.nodes {
		if n.level != 0 {
			u.install(n)
			u.w.crash(n, false)
		}
	}
}

// adopt decides for some of the defaults that a node shows as undecided.
func (u *updates) adopt(n *Node, most int) {
	pending := n.defaults().Pending(defaults.Cluster)
	if !n.up || n.seen[defaults.ClusterKey].Live() == nil || len(pending) == 0 {
		return
	}
	u.rng.Shuffle(len(pending), func(i, j int) { pending[i], pending[j] = pending[j], pending[i] })
	pending = pending[:min(most, len(pending))]
	u.w.Counts.DefaultsAdopted += len(pending)
	n.choose(defaults.Adopted, pending...)
}
