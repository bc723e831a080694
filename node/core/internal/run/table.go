package run

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/pod"
	"holon/runtime"
)

// table holds the runs of this node, beside the pods that the runtime has listed.
type table struct {
	env    *step.Env
	agenda *agenda

	runs      map[state.RunID]*record
	of        map[crdt.UID]map[state.RunID]*record // the same, by workload; orphans under none
	seen      map[state.RunID]runtime.Status       // the pods
	strangers map[state.RunID]bool                 // seen, without a run
	lastSeen  step.Instant                         // when they were listed; 0: never since boot
}

func newTable(env *step.Env, ag *agenda) *table {
	return &table{
		env: env, agenda: ag, runs: map[state.RunID]*record{}, of: map[crdt.UID]map[state.RunID]*record{},
		seen: map[state.RunID]runtime.Status{}, strangers: map[state.RunID]bool{},
	}
}

// pod is the pod of a run as it is now.
func (tb *table) pod(r *record) pod.Pod {
	return pod.Pod{Template: r.template, Seen: tb.seen[r.id].Containers, Memory: &r.memory}
}

// mounts are the claims of a run, for the storage.
func (tb *table) mounts(r *record) storage.Mounts {
	return storage.Mounts{Uses: r.workload.Claims(r.template, r.slot.ID.Index), Has: tb.seen[r.id].Claims}
}

// addressOf is where the pod of a run is reached; empty if nobody knows.
func (tb *table) addressOf(r *record) string {
	seen, here := tb.seen[r.id]
	if seen.IP == "" && here && tb.env.Host.Runtime.HostPortsOnly {
		return tb.env.Host.HostIP
	}
	return seen.IP
}

// put adds a run, or gives one that is here its slot.
func (tb *table) put(r *record, s state.Slot) {
	if tb.runs[r.id] == nil {
		tb.runs[r.id] = r
		delete(tb.strangers, r.id)
	} else {
		step.DeleteIn(tb.of, r.slot.ID.Workload, r.id)
	}
	r.slot = s
	step.SetIn(tb.of, s.ID.Workload, r.id, r)
	tb.agenda.dirty[r.id] = true
}

// remove takes a run out. If its pod is still here, that is a stranger now.
func (tb *table) remove(r *record) {
	delete(tb.runs, r.id)
	step.DeleteIn(tb.of, r.slot.ID.Workload, r.id)
	if _, here := tb.seen[r.id]; here {
		tb.strangers[r.id] = true
	}
}

// observe replaces the pods, and notes which runs and workloads that concerns.
func (tb *table) observe(pods []runtime.Status) {
	before := tb.seen
	tb.seen, tb.strangers = make(map[state.RunID]runtime.Status, len(pods)), map[state.RunID]bool{}
	for i := range pods {
		id := state.RunID(pods[i].ID)
		tb.seen[id] = pods[i]
		r := tb.runs[id]
		if r == nil {
			tb.strangers[id] = true
			if slot, err := state.ParseSlotID(pods[i].Slot); err == nil {
				tb.agenda.rejudge[slot.Workload] = true // it may be one that is kept
			}
			continue
		}
		r.created = pods[i].CreatedAt
		tb.tellBegun(r, pods[i].Containers)
		was, ok := before[id]
		if !ok && pods[i].Claims != nil {
			tb.agenda.rejudgeSlotOf(&pods[i])
		}
		if !ok || !slices.Equal(was.Containers, pods[i].Containers) {
			tb.agenda.dirty[id] = true
		}
	}
	for id := range before {
		if _, here := tb.seen[id]; !here && tb.runs[id] != nil {
			tb.agenda.dirty[id], tb.agenda.rejudge[tb.runs[id].slot.ID.Workload] = true, true // it may have to start elsewhere now
		}
		if pod := before[id]; tb.seen[id].ID == "" && pod.Claims != nil {
			tb.agenda.rejudgeSlotOf(&pod)
		}
	}
	tb.lastSeen = tb.env.Now
}

// tellBegun tells of the containers that have begun since they were ordered. What a former
// daemon has begun was told by that.
func (tb *table) tellBegun(r *record, containers []runtime.ContainerStatus) {
	if len(r.due) == 0 {
		return
	}
	for i := range containers {
		if s := &containers[i]; r.due[s.Name] && !s.StartedAt.IsZero() {
			delete(r.due, s.Name)
			tb.env.Info(r.about(), "Started", "started container %s on %s", s.Name, tb.env.Node)
		}
	}
}

// has reports whether a run of a slot is here.
func (tb *table) has(slot state.SlotID) bool {
	for _, r := range tb.of[slot.Workload] {
		if r.slot.ID == slot {
			return true
		}
	}
	return false
}

// leaving reports whether a run of a slot is on its way out here.
func (tb *table) leaving(slot state.SlotID) bool {
	for _, r := range tb.of[slot.Workload] {
		if r.slot.ID == slot && !r.wanted && (r.admitted || r.stopped) {
			return true
		}
	}
	return false
}

// begun reports whether the present run of a slot is here already, or may be, as it was
// ordered and nothing has been seen since.
func (tb *table) begun(s *state.Slot) bool {
	id := s.RunID(s.Run.Revision, tb.env.Node)
	r := tb.runs[id]
	return tb.seen[id].ID != "" || r != nil && r.ensured != 0 && !r.stopped && (r.busy || !r.blamesNode())
}

// createdAt is when a run came to be here: what its pod was made with, if there is one.
func (tb *table) createdAt(id state.RunID) string {
	if pod := tb.seen[id]; pod.ID != "" {
		return pod.CreatedAt
	}
	return tb.env.Timestamp()
}

func (tb *table) longestGrace() (longest time.Duration) {
	for _, r := range tb.runs {
		longest = max(longest, r.grace())
	}
	return longest
}

// target is where an attempt of a container is reached.
func (tb *table) target(r *record, spec *corev1.Container, attempt int) Target {
	return Target{Run: runtime.RunID(r.id), Container: spec.Name, Attempt: attempt, Ports: spec.Ports, IP: tb.addressOf(r)}
}
