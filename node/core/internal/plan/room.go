package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// Needs is what a run takes of a node. It follows from its template, and from whether pods
// share the node's address.
type Needs struct {
	Template      *corev1.PodTemplateSpec // nil: not known yet
	HostPortsOnly bool
	Requests      state.Resources
	Ports         []state.HostPort
	Devices       []string
}

// NeedsOf computes them.
func NeedsOf(template *corev1.PodTemplateSpec, hostPortsOnly bool) Needs {
	return Needs{template, hostPortsOnly, state.Requests(&template.Spec), state.HostPorts(&template.Spec, hostPortsOnly), state.DeviceNeeds(template)}
}

// Taken is what the admitted runs take of a node. The node decides by it, and schedulers use it
// to tell when a refusal is over.
type Taken struct {
	used    state.Resources
	ports   []state.HostPort
	devices []string
}

// Book adds a run.
func (t *Taken) Book(n *Needs) {
	t.used = t.used.Add(n.Requests)
	t.ports = append(t.ports, n.Ports...)
	t.devices = append(t.devices, n.Devices...)
}

// seats reports whether the devices of a node serve one more run. The node itself knows more: who has which.
func (t *Taken) seats(n *Needs, devices []state.Device) bool {
	_, lacks := state.Seat(devices, t.devices, n.Devices)
	return lacks == ""
}

// Refusal says why a node does not take one more run; empty if it does.
func (t *Taken) Refusal(n *Needs, allocatable state.Resources) string {
	want, free := n.Requests, allocatable.Sub(t.used)
	switch {
	case want.CPU > 0 && want.CPU > free.CPU:
		return "OutOfcpu"
	case want.Memory > 0 && want.Memory > free.Memory:
		return "OutOfmemory"
	case want.Pods > free.Pods:
		return "OutOfpods"
	}
	for _, p := range n.Ports {
		if slices.ContainsFunc(t.ports, p.Collides) {
			return string(runtime.PortTaken)
		}
	}
	return ""
}
