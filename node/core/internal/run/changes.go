package run

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/core/pod"
	"holon/node/core/podspec"
	"holon/node/core/pressure"
	"holon/runtime"
)

// A run keeps its identity while its pod is edited: a bare Pod itself, or a derived one through its amendment. This file
// makes the containers follow.

// sizing is how far the containers of a run have followed its spec.
type sizing struct {
	has   *corev1.PodTemplateSpec // whose sizes they have, and are booked with; nil: the run's own
	doubt bool                    // a former daemon may not have finished a resize
	why   string                  // see state.RunStatus.Resize
}

// sized is the template whose resources count for a run.
func (r *record) sized() *corev1.PodTemplateSpec {
	if r.size.has != nil {
		return r.size.has
	}
	return r.template
}

// edit gives a run the template that it has now.
func (rn *Runner) edit(r *record, t *corev1.PodTemplateSpec, generation int64) {
	before := r.template
	if r.template = t; generation != r.generation {
		r.generation = generation
		rn.env.Journal.Note(step.ReportChanged)
	}
	if before == nil {
		r.size.doubt, r.began = generation > 1, rn.env.Now
	}
	if before == nil || before == t {
		return
	}
	if r.stale = r.stale || podspec.ShowsMarks(t); r.reason == configError || !sameImages(before, t) {
		r.retryAt = 0
	}
	if _, here := rn.seen[r.id]; (here || r.busy) && r.size.has == nil && !slices.Equal(state.Sizes(&before.Spec), state.Sizes(&t.Spec)) {
		r.size.has = before
	}
	was := state.Containers(&before.Spec)
	for at, c := range state.Containers(&t.Spec) {
		if at < len(was) && was[at].Name == c.Name && was[at].Image != c.Image {
			rn.pod(r).Replace(c.Name, "has another image now")
		}
	}
}

func sameImages(a, b *corev1.PodTemplateSpec) bool {
	return slices.EqualFunc(state.Containers(&a.Spec), state.Containers(&b.Spec), func(a, b corev1.Container) bool { return a.Image == b.Image })
}

// marksChanged has the runs looked at again whose labels or annotations may be different.
func (rn *Runner) marksChanged() {
	for id, r := range rn.runs {
		if r.wanted && podspec.ShowsMarks(r.template) {
			r.stale, rn.dirty[id] = true, true
		}
	}
	rn.retryUnconfigured(rn.runs)
}

// heirPatience is how long the end of a deleted pod may be put off.
const heirPatience = 3 * time.Second

// awaitsHeir reports whether a pod that seems deleted may have been handed to another slot instead. That is written first,
// but to other records, which may still be on their way.
func (rn *Runner) awaitsHeir(r *record) bool {
	w := rn.catalog.Workload(r.slot.ID.Workload)
	taken := rn.catalog.Lost(r.slot.ID, r.id)
	s, stored := rn.catalog.Slots(r.slot.ID.Workload)[r.slot.ID.Index]
	deleted := taken || w == nil || w.Stops || !stored || s.Run.Nonce != r.slot.Run.Nonce
	if r.wanted || r.stopped || !deleted || r.workload.Term > 0 || rn.gate.stopping {
		r.disowned = 0
		return false
	}
	r.disowned = cmp.Or(r.disowned, rn.env.Now)
	return rn.env.Now < r.disowned+heirPatience && (taken || rn.env.Records.Overtaken() || rn.env.Records.Pulling())
}

// resizeAgain is how often a pod that waits for room looks for it.
const resizeAgain = 5 * time.Second

// resize orders the size of a run's spec if the node has room for it, and reports whether it has given an order.
func (rn *Runner) resize(r *record) bool {
	if r.size.has == nil && !r.size.doubt || r.resizeAt != 0 {
		return false
	}
	asked := &plan.Needs{Requests: state.Requests(&r.template.Spec)}
	growth := &plan.Needs{Requests: asked.Requests.Sub(rn.needsOf(r).Requests)}
	in, why := rn.taken(), ""
	switch {
	case new(plan.Taken).Refusal(asked, rn.env.Host.Allocatable) != "":
		why = state.ResizeInfeasible
	case in.Refusal(growth, rn.env.Host.Allocatable) != "":
		why = state.ResizeDeferred
	default:
		rn.order(r, Order{Kind: Resize, Spec: rn.podOf(r).Sizes(), sized: r.template})
		return true
	}
	r.size.why, r.resizeAt = why, rn.env.Now+resizeAgain
	rn.env.Journal.Note(step.ReportChanged)
	return false
}

// resized takes the outcome of an order for the sizes of a template.
func (rn *Runner) resized(r *record, to *corev1.PodTemplateSpec, err *runtime.Error) {
	if err != nil {
		r.size.why, r.resizeAt = state.ResizeError, rn.env.Now+orderRetryMax
		rn.env.Warn(r.about(), "ResizeError", "%s", err.Error())
		return
	}
	was := state.Containers(&r.sized().Spec)
	for at, c := range state.Containers(&to.Spec) {
		if at < len(was) && restartsFor(&c, state.SizeOf(&was[at])) {
			rn.pod(r).Replace(c.Name, "has other resources now")
		}
	}
	if r.size = (sizing{}); !slices.Equal(state.Sizes(&to.Spec), state.Sizes(&r.template.Spec)) {
		r.size.has = to // it has been edited again
	}
}

func restartsFor(c *corev1.Container, was state.Size) bool {
	is := state.SizeOf(c)
	changed := map[corev1.ResourceName]bool{
		corev1.ResourceCPU:    is.CPURequest != was.CPURequest || is.CPULimit != was.CPULimit,
		corev1.ResourceMemory: is.MemoryRequest != was.MemoryRequest || is.MemoryLimit != was.MemoryLimit,
	}
	return slices.ContainsFunc(c.ResizePolicy, func(p corev1.ContainerResizePolicy) bool {
		return p.RestartPolicy == corev1.RestartContainer && changed[p.ResourceName]
	})
}

// expire ends a run whose activeDeadlineSeconds are over. They count on this node's own clock from when this daemon first had
// the run, so a wrong date never ends a pod early.
func (rn *Runner) expire(r *record) {
	if r.endsAt = 0; !r.goesOn() || r.template.Spec.ActiveDeadlineSeconds == nil || rn.pod(r).Over() {
		return
	}
	const century = 100 * 365 * 24 * 3600
	if at := r.began + time.Duration(min(*r.template.Spec.ActiveDeadlineSeconds, century))*time.Second; at > rn.env.Now {
		r.endsAt = at
	} else {
		rn.evictRun(r, pressure.Eviction{Message: state.PastDeadline, Until: rn.env.Now})
	}
}

// giveUpDebugging takes the failure of an order that was only for ephemeral containers. The pod is no worse for it.
func (rn *Runner) giveUpDebugging(r *record, reason, why string) {
	rn.pod(r).GiveUp(pod.Trouble{Reason: reason, Message: why, Failed: 1})
	r.reason, r.message, r.pulling = "", "", 0
	rn.env.Warn(r.about(), "Failed", "an ephemeral container cannot start, and is not tried again: %s", why)
	rn.podsChanged()
}
