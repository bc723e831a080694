package state

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Size is the part of a container's resources that can change while it runs, in millicores and bytes.
type Size struct {
	CPURequest    int64 `cbor:"1,keyasint,omitempty"`
	CPULimit      int64 `cbor:"2,keyasint,omitempty"`
	MemoryRequest int64 `cbor:"3,keyasint,omitempty"`
	MemoryLimit   int64 `cbor:"4,keyasint,omitempty"`
}

// SizeOf is what a container's spec says. As in Requests, a limit stands in for a missing request.
func SizeOf(c *corev1.Container) Size {
	asked, limits := requests(c), c.Resources.Limits
	return Size{asked.CPU, limits.Cpu().MilliValue(), asked.Memory, limits.Memory().Value()}
}

// Sizes are those of a pod's Containers, but for ephemeral ones, which have none.
func Sizes(spec *corev1.PodSpec) (sizes []Size) {
	for _, c := range Containers(spec)[:len(spec.InitContainers)+len(spec.Containers)] {
		sizes = append(sizes, SizeOf(&c))
	}
	return sizes
}

// Why a node has not yet given a pod its new size, in Kubernetes' words.
const (
	ResizeDeferred   = "Deferred"   // other pods have the room
	ResizeInfeasible = "Infeasible" // the node is too small
	ResizeError      = "Error"
)

// show adds what a container has to its status: the size that its node reports, and what else the spec asks for.
func (s Size) show(status map[string]any, spec *corev1.ResourceRequirements) {
	list := func(asked corev1.ResourceList, cpu, memory int64) map[string]any {
		all := map[string]any{}
		for name, q := range asked {
			if name != corev1.ResourceCPU && name != corev1.ResourceMemory {
				all[string(name)] = q.String()
			}
		}
		if cpu > 0 {
			all["cpu"] = resource.NewMilliQuantity(cpu, resource.DecimalSI).String()
		}
		if memory > 0 {
			all["memory"] = resource.NewQuantity(memory, resource.BinarySI).String()
		}
		return all
	}
	resources := map[string]any{}
	if requests := list(spec.Requests, s.CPURequest, s.MemoryRequest); len(requests) > 0 {
		resources["requests"], status["allocatedResources"] = requests, maps.Clone(requests)
	}
	if limits := list(spec.Limits, s.CPULimit, s.MemoryLimit); len(limits) > 0 {
		resources["limits"] = limits
	}
	status["resources"] = resources
}

// resizing is the condition of a pod whose node has not given it the size of its spec; nil if it has.
func (p *PodFace) resizing(s *RunStatus) map[string]any {
	switch {
	case s.Resize == ResizeDeferred:
		return condition("PodResizePending", true, s.Resize, "other pods have the room on "+p.Node+"; it is resized once they leave some")
	case s.Resize == ResizeInfeasible:
		return condition("PodResizePending", true, s.Resize, p.Node+" has less than that in all")
	case s.Resize != "":
		return condition("PodResizeInProgress", true, s.Resize, "the runtime has not taken the new size; see the pod's events")
	case p.Template == nil:
		return nil
	}
	for i := range min(len(s.Containers), len(p.Template.Spec.Containers)) {
		if has := s.Containers[i].Size; has != (Size{}) && has != SizeOf(&p.Template.Spec.Containers[i]) {
			return condition("PodResizeInProgress", true, "", "")
		}
	}
	return nil
}
