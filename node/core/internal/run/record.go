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

// record is one run that this node executes, or shall, or still does. Its fields are grouped by the part that looks after them.
type record struct {
	id state.RunID

	// wants
	slot       state.Slot
	workload   *state.Workload // as it was when the run was last wanted
	revision   string
	template   *corev1.PodTemplateSpec
	generation int64        // of the pod's spec, which template follows
	created    string       // RFC 3339, display only
	began      step.Instant // when this daemon first had it
	wanted     bool
	ours       bool // its slot belongs here; else it is wanted until its successor elsewhere is ready
	kept       bool // has ended for good, and stays for its log: a Job's

	// gate
	back     step.Instant // since when the slot's home has been ready again; 0: it is not
	disowned step.Instant // since when its slot has been without it, see awaitsHeir

	// admission
	needs     plan.Needs
	seats     seats
	admitted  bool
	refused   string
	preempted bool // its room is promised to a run of higher priority

	// dependencies
	heldUp step.Instant // since when it has waited for them; 0: it has not

	// starter
	ensured  step.Instant      // when Ensure was ordered last
	asked    []bool            // which of its containers were to begin by that
	due      map[string]bool   // those that have not been seen to begin since
	claims   map[string]string // as it was ordered, see runtime.Status.Claims
	patient  step.Instant      // until then they may take to start; 0: nobody waits for that
	failed   int               // orders failed in a row
	passesOn step.Instant      // until then it asks for another node, see passOn
	pulling  time.Duration     // the wait for its image before this one; 0: it has not waited
	arrived  bool              // while an order is under way, which may not have seen it

	// files
	stale   bool         // its files may not be what its ConfigMaps and Secrets say
	renewAt step.Instant // when its tokens are to be made anew; 0: it has none, or they are due

	// evictor
	evicted bool         // is ended before its time, as this node lacks what it uses
	endsAt  step.Instant // its activeDeadlineSeconds; 0: it has none, or they are over

	// reporter
	ready   bool         // as last reported
	changed step.Instant // when that was last different
	since   string       // see state.RunStatus

	// specs
	given struct{ from, made *corev1.PodTemplateSpec } // see madeFrom

	// freeze
	thawed step.Instant // when it was last frozen

	// drive, and any part that it gives a turn
	busy     bool // an order is under way
	stopped  bool // a stop was ordered
	retryAt  step.Instant
	reason   string
	message  string
	memory   pod.Memory
	size     sizing
	resizeAt step.Instant // when a resize is tried again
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

// needsOn is what a run takes of a host.
func (r *record) needsOn(h *step.Host) *plan.Needs {
	shared := h.Runtime.HostPortsOnly
	if n := &r.needs; n.Template != r.sized() || n.HostPortsOnly != shared {
		*n = plan.NeedsOf(r.sized(), shared)
	}
	return &r.needs
}
