package node

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/object"
	"holon/node/internal/peers"
)

// reachProtocol asks a node which members it reaches.
const reachProtocol = "/holon/reach/1"

var _ api.Viewer = (*Node)(nil)

// views is what the node keeps for those who follow its view.
type views struct {
	feed    view.Feed
	signal  view.Signal
	history view.History
	edits   view.Edits
	// These count the changes of Node.reasons and Node.conflicts.
	reasons, conflicts atomic.Uint64
}

func wallClock() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

// noteMembers comes before the pods of a batch are shown, because those say when their node was last heard.
func (v *views) noteMembers(of *core.View) {
	if of == nil {
		return
	}
	now := wallClock()
	for i := range of.Members {
		v.history.NoteMember(now, of.Members[i].Name, of.Members[i].State)
	}
}

// noteBatch records what a batch has changed between two states of the cache, and wakes the readers.
func (v *views) noteBatch(b *batch, before, after *cache.State) {
	now := wallClock()
	for _, e := range b.why {
		standIns := map[state.SlotIndex]string{}
		for i := range e.Slots {
			if s := &e.Slots[i]; s.StandIn != "" {
				standIns[s.Slot.ID.Index] = s.StandIn
			}
		}
		v.history.NoteStandIns(now, view.RefOf(object.APIKey(e.Key)), standIns)
		v.reasons.Add(1)
	}
	noted := map[state.Key]bool{}
	for _, c := range slices.Backward(b.changed) {
		kind := state.Look(c.Key.Resource())
		if !kind.Shown() || kind.LastWins || noted[c.Key] {
			continue
		}
		key := object.APIKey(c.Key)
		if kind.Reader == state.Planners && c.Record.Live() == nil {
			v.history.NoteStandIns(now, view.RefOf(key), nil)
			v.reasons.Add(1)
		}
		if c.Stored != nil && len(noted) < view.ChangesMax {
			noted[c.Key] = true
			v.edits.Note(view.Change{Key: key, Before: before.Find(key), After: after.Find(key), Stored: c.Stored, Seen: now})
		}
	}
	if before != after || b.view != nil || len(b.why)+len(b.changed) > 0 {
		v.signal.Raise()
	}
}

// Feed has this node's view.
func (n *Node) Feed() *view.Feed { return &n.views.feed }

// ViewChanged is closed when the view or the status may have changed.
func (n *Node) ViewChanged() <-chan struct{} { return n.views.signal.Changed() }

func (n *Node) sections() []view.Section {
	c, v := n.cfg.Cache, &n.views
	return []view.Section{
		{Name: "status", Basis: func() any { return n.now() }, Build: n.statusEntries}, // it has too many sources to track
		{Name: "members", Basis: func() any { return n.view.Load() }, Build: n.memberEntries},
		{Name: "workloads", Basis: func() any { return v.reasons.Load() }, Build: n.workloadEntries},
		{Name: "conflicts", Basis: func() any { return [2]any{v.conflicts.Load(), n.view.Load()} }, Build: n.conflictEntries},
		view.Objects("pods", c, state.Pods, n.podSummary),
		view.Objects("services", c, state.Services, view.Fields("spec")),
		view.Objects("endpointSlices", c, state.EndpointSlices, view.Fields("endpoints", "ports")),
		view.Objects("ingresses", c, state.Ingresses, view.Fields("spec")),
		view.Objects("claims", c, state.Claims, view.Fields("status")),
		view.Objects("snapshots", c, state.Snapshots, view.Fields("status")),
		v.history.Section(),
		v.edits.Section(n.writers),
	}
}

func (n *Node) statusEntries(view.Entries) view.Entries {
	status, _ := n.Status(context.Background()) // never fails
	status.Members = []api.MemberInfo{}         // they have a section, so that one can change alone
	return view.Entries{"cluster": view.NewEntry(view.StatusRight, status)}
}

func (n *Node) memberEntries(view.Entries) view.Entries {
	all := view.Entries{}
	for _, m := range n.view.Load().Members {
		if m.State == "left" {
			continue
		}
		member := view.Member{Name: m.Name, State: m.State}
		_, member.LastHeard = n.views.history.Member(m.Name)
		if s := m.Status; s != nil {
			member.Server, member.CPU, member.Memory = s.Server, s.Allocatable.CPU, s.Allocatable.Memory
		}
		all[m.Name] = view.NewEntry(view.StatusRight, member)
	}
	return all
}

func (n *Node) workloadEntries(view.Entries) view.Entries {
	all := view.Entries{}
	for _, w := range n.workloads() {
		all[w.Key()] = view.NewEntry(view.WhyRight(w.Namespace), w)
	}
	return all
}

func (n *Node) conflictEntries(view.Entries) view.Entries {
	all := view.Entries{}
	conflicts, _ := n.Conflicts(context.Background()) // never fails
	for i := range conflicts {
		c := conflicts[i].Conflict(kinds.ConflictKind)
		all[c.Namespace+"/"+c.Name] = view.NewEntry(view.ListRight(kinds.ConflictKind.Key(), c.Namespace), c.Spec)
	}
	return all
}

func (n *Node) podSummary(o cache.Object) view.Pod {
	ref := object.PodRef(o)
	pod := view.PodOf(o, view.RefOf(object.APIKey(ref.Workload)), ref.Slot.Index)
	if pod.Reason == "NodeUnreachable" {
		_, pod.LastHeard = n.views.history.Member(pod.Node)
	}
	return pod
}

// workloads summarizes what the core published with its last plans.
func (n *Node) workloads() []view.Workload {
	all, now := []view.Workload{}, n.cfg.Cache.Now()
	for _, said := range n.reasons.Range {
		e := said.(core.Explanation)
		order := e.Order()
		if len(order) == 0 || now.Find(object.APIKey(e.Key)) == nil {
			continue
		}
		w := view.Workload{
			Ref: view.RefOf(object.APIKey(e.Key)), Scheduler: order[0], Standbys: order[1:min(len(order), 1+view.StandbysMax)], Slots: []view.Slot{},
		}
		for _, s := range e.Slots {
			w.Slots = append(w.Slots, view.Slot{Index: s.Slot.ID.Index, Home: s.Slot.Home.Node, StandIn: s.StandIn, Reasons: s.Reasons})
		}
		all = append(all, w)
	}
	return all
}

// WhyAll explains every workload, with the pods of each slot.
func (n *Node) WhyAll() view.WhyList {
	type slot struct {
		workload string
		index    state.SlotIndex
	}
	pods := map[slot][]view.Pod{}
	for _, o := range n.cfg.Cache.Now().List(state.Pods, "") {
		p := n.podSummary(o)
		pods[slot{p.Workload, p.Slot}] = append(pods[slot{p.Workload, p.Slot}], p)
	}
	all := n.workloads()
	for _, w := range all {
		for i := range w.Slots {
			w.Slots[i].Pods = pods[slot{w.Key(), w.Slots[i].Index}]
		}
	}
	slices.SortFunc(all, func(a, b view.Workload) int { return strings.Compare(a.Key(), b.Key()) })
	return view.WhyList{Node: n.cfg.Identity.Name, Items: all}
}

func (n *Node) ownReach(context.Context, struct{}) (view.Reach, error) {
	v := n.view.Load()
	reach := view.Reach{Node: n.cfg.Identity.Name, Majority: v.Majority, Counted: v.Counted, Reached: v.CountedThere, Records: v.Records}
	for _, u := range n.Unheard() {
		reach.Unreachable = append(reach.Unreachable, u.Node)
	}
	return reach, nil
}

// Reach asks every member whom it reaches.
func (n *Node) Reach(ctx context.Context) view.ReachList {
	ctx, cancel := context.WithTimeout(ctx, peers.AnswerTimeout)
	defer cancel()
	own, _ := n.ownReach(ctx, struct{}{}) // never fails
	items, missing := peers.Gather(n.peers, func(m core.MemberView) (view.Reach, error) {
		return peers.Ask[view.Reach](ctx, n.peers, m.Peer, reachProtocol, struct{}{})
	})
	items = append(items, own)
	slices.SortFunc(items, func(a, b view.Reach) int { return strings.Compare(a.Node, b.Node) })
	return view.ReachList{Items: items, Missing: missing}
}
