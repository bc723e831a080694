package run

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/pod"
	"holon/runtime"
)

// record is one run that this node executes, or shall, or still does.
type record struct {
	id       state.RunID
	slot     state.Slot
	workload *state.Workload // as it was when the run was last wanted
	revision string
	template *corev1.PodTemplateSpec
	given    struct{ from, made *corev1.PodTemplateSpec } // see madeFrom

	generation int64 // of the pod's spec, which template follows
	size       sizing

	needs  plan.Needs
	seats  seats             // as admission has set them aside
	claims map[string]string // as it was ordered, see runtime.Status.Claims

	wanted    bool
	ours      bool // its slot belongs here; else it is wanted until its successor elsewhere is ready
	evicted   bool // is ended before its time, as this node lacks what it uses
	kept      bool // has ended for good, and stays for its log: a Job's
	preempted bool // its room is promised to a run of higher priority
	admitted  bool
	refused   string
	message   string

	busy    bool            // an order is under way
	ensured step.Instant    // when Ensure was ordered last
	asked   []bool          // which of its containers were to begin by that
	due     map[string]bool // those that have not been seen to begin since
	patient step.Instant    // until then they may take to start; 0: nobody waits for that
	retryAt step.Instant
	failed  int           // orders failed in a row
	pulling time.Duration // the wait for its image before this one; 0: it has not waited
	arrived bool          // while an order is under way, which may not have seen it
	reason  string
	memory  pod.Memory
	stopped bool         // a stop was ordered
	created string       // RFC 3339, display only
	stale   bool         // its files may not be what its ConfigMaps and Secrets say
	renewAt step.Instant // when its tokens are to be made anew; 0: it has none, or they are due
	thawed  step.Instant // when its last pause for a backup ended
	back    step.Instant // since when the slot's home has been ready again; 0: it is not

	began    step.Instant // when this daemon first had it
	endsAt   step.Instant // its activeDeadlineSeconds; 0: it has none, or they are over
	resizeAt step.Instant // when a resize is tried again
	disowned step.Instant // since when its slot has been without it, see awaitsHeir
	ready    bool         // as last reported
	since    string       // see state.RunStatus
}

// pod is the pod of a run as it is now.
func (rn *Runner) pod(r *record) pod.Pod {
	return pod.Pod{Template: r.template, Seen: rn.seen[r.id].Containers, Memory: &r.memory}
}

// put adds a run, or gives one that is here its slot.
func (rn *Runner) put(r *record, s state.Slot) {
	if rn.runs[r.id] == nil {
		rn.runs[r.id], rn.outside[r.id] = r, true
		delete(rn.strangers, r.id)
	} else {
		step.DeleteIn(rn.of, r.slot.ID.Workload, r.id)
	}
	r.slot = s
	step.SetIn(rn.of, s.ID.Workload, r.id, r)
	rn.dirty[r.id] = true
}

// has reports whether a run of a slot is here.
func (rn *Runner) has(slot state.SlotID) bool {
	for _, r := range rn.of[slot.Workload] {
		if r.slot.ID == slot {
			return true
		}
	}
	return false
}

func (rn *Runner) drop(r *record) {
	delete(rn.runs, r.id)
	rn.standbys.changed = true // it may be one again
	step.DeleteIn(rn.of, r.slot.ID.Workload, r.id)
	for _, set := range []map[state.RunID]bool{rn.outside, rn.dirty, rn.blocked, rn.pausing, rn.probing} {
		delete(set, r.id)
	}
	if _, here := rn.seen[r.id]; here {
		rn.strangers[r.id] = true
	}
}

func (r *record) about() state.Key {
	if r.workload == nil {
		return ""
	}
	return state.MakeKey(state.Pods, r.workload.Namespace, r.name())
}

func (r *record) pauses() bool {
	return r.retryAt != 0 || r.patient != 0 || r.renewAt != 0 || r.endsAt != 0 || r.resizeAt != 0 ||
		slices.ContainsFunc(r.memory.Pauses(), func(until *step.Instant) bool { return *until != 0 })
}

// grace is how long a run may take to end.
func (r *record) grace() time.Duration {
	if r.evicted {
		return evictedGrace
	}
	return workload.Grace(r.template)
}

// goesOn reports whether a run is here to stay.
func (r *record) goesOn() bool {
	return r.wanted && r.admitted && !r.kept && !r.evicted && r.template != nil
}

// name is the name of the pod that shows the run.
func (r *record) name() string { return workload.PodName(r.workload, &r.slot, r.revision, r.id) }

// finished reports whether a run has come to its end by itself.
func (r *record) finished(seen runtime.Status) bool {
	return !r.stopped && r.template != nil && pod.Pod{Template: r.template, Seen: seen.Containers, Memory: &r.memory}.Over()
}
