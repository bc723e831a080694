package pod

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// Clients ask for logs as soon as a pod is Running, so it must not say so while a container has none.
func TestAPodIsPendingUntilEachContainerHasRun(t *testing.T) {
	template := &corev1.PodTemplateSpec{Spec: corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyAlways,
		Containers:    []corev1.Container{{Name: "first"}, {Name: "second"}},
	}}
	first := runtime.ContainerStatus{Name: "first", State: runtime.Running}
	for _, c := range []struct {
		name string
		seen []runtime.ContainerStatus
		want state.Phase
	}{
		{"none is there", nil, state.Pending},
		{"one is not there", []runtime.ContainerStatus{first}, state.Pending},
		{"one is only created", []runtime.ContainerStatus{first, {Name: "second", State: runtime.Created}}, state.Pending},
		{"both run", []runtime.ContainerStatus{first, {Name: "second", State: runtime.Running}}, state.Running},
		{"one has crashed", []runtime.ContainerStatus{first, {Name: "second", State: runtime.Exited, ExitCode: 1}}, state.Running},
		{"one starts again", []runtime.ContainerStatus{first, {Name: "second", State: runtime.Created, Attempt: 1}}, state.Running},
	} {
		p := Pod{Template: template, Seen: c.seen, Memory: new(Memory)}
		if s, _ := p.Report(0, true, new(Trouble)); s.Phase != c.want {
			t.Errorf("%s: the pod is %s, want %s", c.name, s.Phase, c.want)
		}
	}
}
