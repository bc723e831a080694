package run

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// A run keeps its identity while its pod is edited: a bare Pod itself, or a derived one through its amendment. This file
// makes the sizes of its containers follow.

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

// resizeAgain is how often a pod that waits for room looks for it.
const resizeAgain = 5 * time.Second

// resize orders the size of a run's spec if the node has room for it, and reports whether it has given an order.
func (rn *Runner) resize(r *record) bool {
	if r.size.has == nil && !r.size.doubt || r.resizeAt != 0 {
		return false
	}
	why := rn.admission.refusesResize(r)
	if why == "" {
		rn.outbox.give(r, Order{Kind: Resize, Spec: rn.specs.podOf(r).Sizes(), sized: r.template})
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
		rn.env.Failing(r.about(), "ResizeError", orderRetryMax, err.Error())
		return
	}
	was := state.Containers(&r.sized().Spec)
	for at, c := range state.Containers(&to.Spec) {
		if at < len(was) && restartsFor(&c, state.SizeOf(&was[at])) {
			rn.table.pod(r).Replace(c.Name, "has other resources now")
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
