package view

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// RefOf names an object of a built-in kind, such as a workload.
func RefOf(k cache.Key) Ref { return refOf(state.Builtin().Look(k.Resource), k) }

func refOf(kind *state.Kind, k cache.Key) Ref {
	return Ref{Kind: kind.Kind, Resource: k.Resource, Namespace: k.Namespace, Name: k.Name}
}

// Objects is a section with a summary of each object of a resource, by NAMESPACE/NAME. An object is summarized
// again only when it has changed.
func Objects[T any](name string, c *cache.Cache, resource string, summarize func(cache.Object) T) Section {
	return Section{
		Name:  name,
		Basis: func() any { return c.Now().Mark(resource) },
		Build: func(last Entries) Entries {
			next := make(Entries, len(last))
			for _, o := range c.Now().List(resource, "") {
				key := o.Namespace + "/" + o.Name
				e := last[key]
				if e.rv != o.RV {
					e = NewEntry(ListRight(resource, o.Namespace), summarize(o))
					e.rv = o.RV
				}
				next[key] = e
			}
			return next
		},
	}
}

// Fields summarizes an object by its name, its labels and some of its top-level fields.
func Fields(names ...string) func(cache.Object) map[string]any {
	return func(o cache.Object) map[string]any {
		value := o.Value()
		summary := map[string]any{"namespace": o.Namespace, "name": o.Name, "labels": cache.MetaMap(value, "labels")}
		for _, name := range names {
			if field := value[name]; field != nil {
				summary[name] = field
			}
		}
		return summary
	}
}

// PodOf summarizes a pod that runs a slot of a workload.
func PodOf(o cache.Object, workload Ref, slot state.SlotIndex) Pod {
	p := Pod{Namespace: o.Namespace, Name: o.Name, Workload: workload.Key(), Slot: slot, Containers: []string{}}
	var pod corev1.Pod
	if err := kinds.IntoGo(o.Value(), &pod); err != nil {
		p.Phase, p.Message = string(corev1.PodUnknown), err.Error()
		return p
	}
	requests := state.Requests(&pod.Spec)
	p.Node, p.Phase, p.Labels, p.CPU, p.Memory = pod.Spec.NodeName, string(pod.Status.Phase), pod.Labels, requests.CPU, requests.Memory
	if pod.Status.StartTime != nil {
		p.Started = pod.Status.StartTime.UTC()
	}
	for _, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		p.Containers = append(p.Containers, c.Name)
	}
	for _, c := range pod.Status.ContainerStatuses {
		p.Restarts += c.RestartCount
	}
	p.Ready = pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	if !p.Ready {
		p.Reason, p.Message = trouble(&pod)
	}
	p.HostIP, p.HostPorts, p.LastExit = pod.Status.HostIP, hostPorts(&pod.Spec), lastExit(&pod.Status)
	for _, v := range pod.Spec.Volumes {
		if claim := v.PersistentVolumeClaim; claim != nil {
			p.Claims = append(p.Claims, claim.ClaimName)
		}
	}
	return p
}

// hostPortsMax bounds the ports of one pod in a view. A Compose file can publish thousands in one line.
const hostPortsMax = 64

func hostPorts(spec *corev1.PodSpec) (ports []HostPort) {
	for _, c := range slices.Concat(spec.Containers, spec.InitContainers) {
		for _, p := range c.Ports {
			if spec.HostNetwork {
				p.HostPort = p.ContainerPort
			}
			if p.HostPort != 0 && len(ports) < hostPortsMax {
				ports = append(ports, HostPort{p.HostIP, p.HostPort, p.ContainerPort, string(cmp.Or(p.Protocol, corev1.ProtocolTCP))})
			}
		}
	}
	return ports
}

func lastExit(status *corev1.PodStatus) (last *Exit) {
	for _, c := range slices.Concat(status.InitContainerStatuses, status.ContainerStatuses) {
		t := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
		// A container that is started again was meant to keep running, so for it 0 is a failure too.
		if t != nil && (t.ExitCode != 0 || c.State.Waiting != nil) && (last == nil || t.FinishedAt.After(last.Time)) {
			last = &Exit{c.Name, t.ExitCode, t.Reason, t.FinishedAt.UTC()}
		}
	}
	return last
}

// trouble is the most telling reason why a pod is not ready.
func trouble(pod *corev1.Pod) (reason, message string) {
	if pod.Status.Reason != "" || pod.DeletionTimestamp != nil {
		return cmp.Or(pod.Status.Reason, "Terminating"), pod.Status.Message
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil && w.Reason != "" {
			return w.Reason, w.Message
		}
		if t := c.State.Terminated; t != nil && t.ExitCode != 0 {
			return t.Reason, t.Message
		}
	}
	for _, c := range pod.Status.Conditions {
		if c.Status == corev1.ConditionFalse {
			return c.Reason, c.Message
		}
	}
	return "", ""
}
