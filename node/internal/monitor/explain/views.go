package explain

import (
	"context"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
)

// reachProtocol asks a node which members it reaches.
const reachProtocol = "/holon/reach/1"

func wallClock() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

// NoteBatch records what a batch has changed since the cache was in the state before, and wakes the readers.
func (x *Explainer) NoteBatch(why []core.Explanation, changed []core.Change, newView bool, before *cache.State) {
	now, after := wallClock(), x.cfg.Cache.Now()
	for _, e := range why {
		x.reasons.Store(e.Key, e)
		standIns := map[state.SlotIndex]string{}
		for i := range e.Slots {
			if s := &e.Slots[i]; s.StandIn != "" {
				standIns[s.Slot.ID.Index] = s.StandIn
			}
		}
		x.history.NoteStandIns(now, view.RefOf(object.APIKey(e.Key)), standIns)
		x.reasonChanges.Add(1)
	}
	noted := map[state.Key]bool{}
	for _, c := range slices.Backward(changed) {
		kind := after.Kinds().Look(c.Key.Resource())
		if !kind.Shown() || kind.LastWins || noted[c.Key] {
			continue
		}
		key := object.APIKey(c.Key)
		if kind.Reader == state.Planners && c.Record.Live() == nil {
			x.history.NoteStandIns(now, view.RefOf(key), nil)
			x.reasonChanges.Add(1)
		}
		if c.Stored != nil && len(noted) < view.ChangesMax {
			noted[c.Key] = true
			x.edits.Note(view.Change{Key: key, Kind: kind, Before: before.Find(key), After: after.Find(key), Stored: c.Stored, Seen: now})
		}
	}
	if before != after || newView || len(why)+len(changed) > 0 {
		x.signal.Raise()
	}
}

// Feed has this node's view.
func (x *Explainer) Feed() *view.Feed { return &x.feed }

// ViewChanged is closed when the view or the status may have changed.
func (x *Explainer) ViewChanged() <-chan struct{} { return x.signal.Changed() }

func (x *Explainer) sections() []view.Section {
	c := x.cfg.Cache
	return []view.Section{
		{Name: "status", Basis: func() any { return x.cfg.Now() }, Build: x.statusEntries}, // it has too many sources to track
		{Name: "problems", Basis: func() any { return x.problemList() }, Build: x.problemEntries},
		{Name: "members", Basis: func() any { return x.cfg.View() }, Build: x.memberEntries},
		{Name: "fences", Basis: func() any { return x.cfg.View() }, Build: x.fenceEntries},
		{Name: "replicated", Basis: func() any { return x.cfg.View() }, Build: x.replicatedEntries},
		{Name: "workloads", Basis: func() any { return x.reasonChanges.Load() }, Build: x.workloadEntries},
		{Name: "conflicts", Basis: func() any { return [2]any{x.conflictChanges.Load(), x.cfg.View()} }, Build: x.conflictEntries},
		view.Objects("pods", c, state.Pods, x.podSummary),
		view.Objects("services", c, state.Services, view.Fields("spec", "status")),
		view.Objects("jobs", c, state.Jobs, view.JobOf),
		view.Objects("cronJobs", c, state.CronJobs, view.CronJobOf),
		view.Objects("endpointSlices", c, state.EndpointSlices, view.Fields("endpoints", "ports")),
		view.Objects("ingresses", c, state.Ingresses, view.Fields("spec", "status")),
		view.Objects("addressPools", c, state.AddressPools, view.Fields("status")),
		view.Objects("claims", c, state.Claims, view.Fields("status")),
		view.Objects("snapshots", c, state.Snapshots, view.Fields("status")),
		view.Objects("backupTargets", c, state.BackupTargets, view.BackupTargetOf),
		hubSection(c),
		x.history.Section(),
		x.edits.Section(x.writers),
	}
}

func (x *Explainer) statusEntries(view.Entries) view.Entries {
	status, _ := x.Status(context.Background()) // never fails
	status.Members = []holonv1.MemberInfo{}     // they have a section, so that one can change alone
	status.Problems = nil                       // so have they, with their own rights
	return view.Entries{"cluster": view.NewEntry(view.StatusRight, status)}
}

func (x *Explainer) memberEntries(view.Entries) view.Entries {
	all, v := view.Entries{}, x.cfg.View()
	for _, m := range v.Members {
		if m.State == "left" {
			continue
		}
		member := view.Member{Name: m.Name, State: m.State, Voter: isVoter(&v.Quorum, m.Name), Witness: isWitness(m), NoReplicas: noReplicas(m)}
		_, member.LastHeard = x.history.Member(m.Name)
		if s := m.Status; s != nil {
			member.Server, member.CPU, member.Memory = s.Server, s.Allocatable.CPU, s.Allocatable.Memory
		}
		all[m.Name] = view.NewEntry(view.StatusRight, member)
	}
	return all
}

func (x *Explainer) workloadEntries(view.Entries) view.Entries {
	all := view.Entries{}
	for _, w := range x.workloads() {
		all[w.Key()] = view.NewEntry(view.WhyRight(w.Namespace), w)
	}
	return all
}

func (x *Explainer) conflictEntries(view.Entries) view.Entries {
	all := view.Entries{}
	conflicts, _ := x.Conflicts(context.Background()) // never fails
	for i := range conflicts {
		c := conflicts[i].Conflict(kinds.ConflictKind)
		all[c.Namespace+"/"+c.Name] = view.NewEntry(view.ListRight(kinds.ConflictKind.Key(), c.Namespace), c.Spec)
	}
	return all
}

func (x *Explainer) podSummary(o cache.Object) view.Pod {
	ref := object.PodRef(o)
	pod := view.PodOf(o, view.RefOf(object.APIKey(ref.Workload)), ref.Slot.Index)
	if pod.Reason == "NodeUnreachable" {
		_, pod.LastHeard = x.history.Member(pod.Node)
	}
	return pod
}

// workloads summarizes what the core published with its last plans.
func (x *Explainer) workloads() []view.Workload {
	all, now := []view.Workload{}, x.cfg.Cache.Now()
	for _, said := range x.reasons.Range {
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
func (x *Explainer) WhyAll() view.WhyList {
	type slot struct {
		workload string
		index    state.SlotIndex
	}
	pods := map[slot][]view.Pod{}
	for _, o := range x.cfg.Cache.Now().List(state.Pods, "") {
		p := x.podSummary(o)
		pods[slot{p.Workload, p.Slot}] = append(pods[slot{p.Workload, p.Slot}], p)
	}
	all := x.workloads()
	for _, w := range all {
		for i := range w.Slots {
			w.Slots[i].Pods = pods[slot{w.Key(), w.Slots[i].Index}]
		}
	}
	slices.SortFunc(all, func(a, b view.Workload) int { return strings.Compare(a.Key(), b.Key()) })
	return view.WhyList{Node: x.cfg.Node, Items: all}
}

func (x *Explainer) ownReach(context.Context, struct{}) (view.Reach, error) {
	v := x.cfg.View()
	reach := view.Reach{Node: x.cfg.Node, Majority: v.Majority, Counted: v.Counted, Reached: v.CountedThere, Records: v.Records}
	for _, u := range x.Unheard() {
		reach.Unreachable = append(reach.Unreachable, u.Node)
	}
	return reach, nil
}

func (x *Explainer) reachCall() peers.Call[struct{}, view.Reach] {
	return peers.Call[struct{}, view.Reach]{Protocol: reachProtocol, Here: x.ownReach, Timeout: peers.AnswerTimeout}
}

// Reach asks every member whom it reaches.
func (x *Explainer) Reach(ctx context.Context) view.ReachList {
	own, _ := x.ownReach(ctx, struct{}{}) // never fails
	items, missing := x.reachCall().AskOthers(ctx, x.cfg.Peers, struct{}{})
	items = append(items, own)
	slices.SortFunc(items, func(a, b view.Reach) int { return strings.Compare(a.Node, b.Node) })
	return view.ReachList{Items: items, Missing: missing}
}
