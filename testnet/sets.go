package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
	"holon/runtime/runtimetest"
	"holon/testnet/check"
)

// setsFeature: clients make StatefulSets and DaemonSets, and label nodes.
var setsFeature = feature{
	name:  "sets",
	rises: []string{"Relabels", "OrderedStarts", "SetTwice"},
	join: func(w *World) role {
		w.sets.played = true
		return role{operate: w.sets.operate, often: 6}
	},
}

// sets are those clients, and the rules for the StatefulSets and DaemonSets of any feature.
type sets struct {
	part
	uids    map[crdt.UID]bool                           // of every StatefulSet
	twice   map[twicePair]time.Duration                 // since when two nodes that see each other run a slot of one
	running map[*runtimetest.Host]map[state.SlotID]bool // their slots that ran on a host when it was last seen
}

func newSets(p part) *sets {
	return &sets{part: p, uids: map[crdt.UID]bool{}, twice: map[twicePair]time.Duration{}, running: map[*runtimetest.Host]map[state.SlotID]bool{}}
}

// operate performs one random operation on one of them.
func (ss *sets) operate(n *Node) {
	w := ss.w
	rng := ss.rng
	set := state.MakeKey(state.StatefulSets, "default", fmt.Sprintf("s%d", rng.IntN(3)))
	daemon := state.MakeKey(state.DaemonSets, "default", fmt.Sprintf("a%d", rng.IntN(2)))
	switch k := rng.IntN(20); {
	case k < 7:
		ss.putSet(n, set)
	case k < 11:
		if n.seen[set].Live() != nil {
			n.put(set, map[string]any{"spec": map[string]any{"replicas": int64(rng.IntN(5))}})
		}
	case k < 12:
		n.remove(set)
	case k < 16:
		ss.putDaemon(n, daemon)
	case k < 17:
		n.remove(daemon)
	default:
		key := state.MakeKey(state.Nodes, "", w.nodes[rng.IntN(len(w.nodes))].name)
		if n.seen[key].Live() != nil {
			w.Counts.Relabels++
			n.put(key, map[string]any{"metadata": map[string]any{"labels": map[string]any{"sim": fmt.Sprint(rng.IntN(2))}}})
		}
	}
}

func (ss *sets) putSet(n *Node, key state.Key) {
	rng := ss.rng
	_, _, name := key.Split()
	spec := map[string]any{"replicas": int64(1 + rng.IntN(4)), "template": ss.w.templates.labelled(name), "podManagementPolicy": "OrderedReady"}
	if rng.IntN(3) == 0 {
		spec["podManagementPolicy"] = "Parallel"
	}
	switch rng.IntN(4) {
	case 0:
		spec["updateStrategy"] = map[string]any{"type": "OnDelete"}
	case 1:
		spec["updateStrategy"] = map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"partition": int64(rng.IntN(3))}}
	default:
		spec["updateStrategy"] = map[string]any{"type": "RollingUpdate"}
	}
	if rng.IntN(4) == 0 {
		spec["ordinals"] = map[string]any{"start": int64(rng.IntN(3))}
	}
	standIn := "never"
	if rng.IntN(3) == 0 {
		standIn = "allow"
	}
	n.put(key, map[string]any{"metadata": map[string]any{"annotations": map[string]any{state.StandInAnnotation: standIn}}, "spec": spec})
}

func (ss *sets) putDaemon(n *Node, key state.Key) {
	rng := ss.rng
	_, _, name := key.Split()
	template := ss.w.templates.labelled(name)
	if rng.IntN(3) == 0 {
		template["spec"].(map[string]any)["nodeSelector"] = map[string]any{"sim": "1"}
	}
	strategy := map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"maxUnavailable": int64(1 + rng.IntN(2))}}
	if rng.IntN(3) == 0 {
		strategy = map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"maxUnavailable": int64(0), "maxSurge": int64(1)}}
	}
	n.put(key, map[string]any{"spec": map[string]any{"template": template, "updateStrategy": strategy}})
}

// ---- rules

// auditFirstHome judges a slot that this node has given its first home: in an ordered
// set those below it were ready, as far as this node could see. Of its own runs it may
// have learned more since.
func (ss *sets) auditFirstHome(n *Node, s *state.Slot) {
	w := ss.w
	wl, err := n.workload(s.Owner)
	if err != nil || wl == nil || wl.UID != s.ID.Workload || !wl.InOrder || s.Taken.Run != "" { // an adopted pod runs already
		return
	}
	w.Counts.OrderedStarts++
	for i := wl.First; i < s.ID.Index; i++ {
		key := state.SlotKey(wl.Namespace, state.SlotID{Workload: wl.UID, Index: i})
		below, ok, err := state.DecodeSlot(key, n.newest[key])
		if err != nil || !ok || below.Home.Node == "" {
			w.violate("anytime: %s starts slot %s and slot %d has never been placed", n.name, s.ID, i)
		} else if below.Home.Node != n.name && below.StandIn.Node != n.name && !ss.hasRun(n, below.ID) && !ss.readyIn(n, &below) {
			w.violate("anytime: %s starts slot %s and slot %d is not ready", n.name, s.ID, i)
		}
	}
}

// hasRun reports whether this node says that it has a run of a slot, perhaps as the
// stand-in that it was when the plan was made: one plan may move that slot and place another.
func (ss *sets) hasRun(n *Node, slot state.SlotID) bool {
	return slices.ContainsFunc(n.core.View().Members, func(m core.MemberView) bool {
		return m.Name == n.name && m.Status != nil && slices.ContainsFunc(m.Status.Runs, func(r state.RunStatus) bool { return r.Slot == slot })
	})
}

// readyIn reports whether this node sees a ready run of a slot, of any revision: the same
// plan may have given it another one.
func (ss *sets) readyIn(n *Node, s *state.Slot) bool {
	return slices.ContainsFunc(n.core.View().Members, func(m core.MemberView) bool {
		return m.Status != nil && slices.ContainsFunc(m.Status.Runs, func(r state.RunStatus) bool { return r.Slot == s.ID && r.Ready })
	})
}

// auditStart judges the start of a run of a StatefulSet or a DaemonSet by what this node
// knows: nobody but the home starts it, unless stand-ins are allowed; nobody starts what
// a member in sight says it runs; a daemon runs on its own node.
func (ss *sets) auditStart(n *Node, o core.Order, s *state.Slot) {
	w := ss.w
	wl, err := n.workload(s.Owner)
	if err != nil || wl == nil {
		return
	}
	if wl.Daemon() && (s.Home.Node != n.name || s.ID.Index != state.DaemonIndex(n.name)) {
		w.violate("anytime: %s starts slot %s of a DaemonSet, which is of %s", n.name, s.ID, s.Home.Node)
	}
	if !wl.Set() || n.hosts(o.Run) {
		return
	}
	if s.Home.Node != n.name && !wl.StandIn && !wl.Keeps() { // with claims: where the data is
		w.violate("anytime: %s starts slot %s of a StatefulSet without a stand-in, whose home is %s", n.name, s.ID, s.Home.Node)
	}
	for _, m := range n.core.View().Members {
		if m.Name == n.name || m.State != "alive" || m.Status == nil {
			continue
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(runtime.ClaimsOf(o.Spec.Volumes))), func(volume string) bool {
			return state.Replicated(volume) && m.Status.Disowns(volume)
		}) {
			continue // that pod has lost its volume, and the chronicle sees that it commits nothing
		}
		for i := range m.Status.Runs {
			if r := &m.Status.Runs[i]; r.Slot == s.ID && r.Refused == "" {
				w.violate("anytime: %s starts slot %s of a StatefulSet while %s, in sight, says that it has it", n.name, s.ID, m.Name)
			}
		}
	}
}

func (n *Node) hosts(run runtime.RunID) bool {
	return slices.ContainsFunc(n.host.Statuses(n.w.now), func(p runtime.Status) bool { return p.ID == run })
}

// twiceMax is for how long a slot of a StatefulSet may run on two nodes that see each
// other: after a split, until the records have met and one has stopped.
const twiceMax = 10 * time.Second

// auditTwice looks for slots of StatefulSets that run here and on another node although
// the two have seen each other, both able to stop it, for twiceMax without a break.
func (ss *sets) auditTwice(n *Node, pods []runtime.Status) {
	w := ss.w
	ss.running[n.host] = map[state.SlotID]bool{}
	for i := range pods {
		id, err := state.ParseSlotID(pods[i].Slot)
		if err != nil || !ss.uids[id.Workload] || !alive(&pods[i]) {
			continue
		}
		ss.running[n.host][id] = true
		for _, other := range w.nodes {
			pair := twicePair{id, min(n.name, other.name), max(n.name, other.name)}
			switch {
			case other == n:
			case !ss.running[other.host][id] || !n.sees(other) || !other.sees(n):
				delete(ss.twice, pair)
			case ss.twice[pair] == 0:
				ss.twice[pair] = w.now
				w.Counts.SetTwice++
			case w.now-ss.twice[pair] > twiceMax:
				w.violate("anytime: slot %s of a StatefulSet runs on %s and on %s, which have seen each other for %v", id, n.name, other.name, w.now-ss.twice[pair])
			}
		}
	}
}

type twicePair struct {
	slot state.SlotID
	a, b string
}

// sees reports whether this node works and believes that another one is alive.
func (n *Node) sees(other *Node) bool {
	if !n.up || n.paused || n.down != "" {
		return false
	}
	if other.name == n.name { // a machine and the one that it was replaced by: both would find themselves
		return slices.ContainsFunc(n.core.View().Doubles, func(d core.Double) bool {
			return d.Peer == other.peer || d.Bearer == other.peer
		})
	}
	return slices.ContainsFunc(n.core.View().Members, func(m core.MemberView) bool {
		return m.Name == other.name && m.State == "alive"
	})
}

// wantsHere reports whether a slot of a DaemonSet is wanted on this node, by its own
// records.
func (ss *sets) wantsHere(n *Node, wl *state.Workload) bool {
	key := state.MakeKey(state.Nodes, "", n.name)
	return check.Hosts(wl, n.newest[key])
}
