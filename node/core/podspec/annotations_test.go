package podspec

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/runtime"
)

// specOf is the order for a template on a node with 1 GB.
func specOf(t *testing.T, template corev1.PodTemplateSpec, here stored) *runtime.Spec {
	t.Helper()
	pod := Pod{
		Workload: &state.Workload{}, Template: &template, Begun: make([]bool, len(state.Containers(&template.Spec))), Sources: here,
		Node: Node{Allocatable: state.Resources{Memory: 1e9}},
	}
	spec, _, err := pod.Spec()
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func TestAnnotationsReachTheRuntime(t *testing.T) {
	var template corev1.PodTemplateSpec
	template.Annotations = map[string]string{
		"holon.dev/user.b": "app", "holon.dev/ulimits.a": "nofile=1:2", "holon.dev/tmpfs": "run=750:1:2", "holon.dev/sysctls": "net.core.somaxconn=9",
	}
	template.Spec = corev1.PodSpec{
		Containers:      []corev1.Container{{Name: "a"}, {Name: "b"}},
		Volumes:         []corev1.Volume{{Name: "run", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}}}},
		SecurityContext: &corev1.PodSecurityContext{FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch)},
	}
	spec := specOf(t, template, stored{})
	a, b := spec.Containers[0], spec.Containers[1]
	if a.Security.Name != "" || b.Security.Name != "app" || !maps.Equal(a.Ulimits, map[string]runtime.Ulimit{"nofile": {Soft: 1, Hard: 2}}) || b.Ulimits != nil {
		t.Errorf("containers %+v", spec.Containers)
	}
	if *spec.Volumes[0].Top != (runtime.Ownership{Mode: 0o750, UID: 1, GID: 2}) || spec.Sysctls["net.core.somaxconn"] != "9" || !spec.FSGroupOnRootMismatch {
		t.Errorf("pod %+v", spec)
	}
}

func TestContainerDefaultsWaitForAdoption(t *testing.T) {
	for _, choice := range []defaults.Choice{defaults.Undecided, defaults.Declined, defaults.Adopted} {
		here := stored{}
		if choice != defaults.Undecided {
			here.put(t, state.MakeKey(state.Namespaces, "", defaults.ClusterRecord),
				map[string]any{"metadata": map[string]any{"annotations": map[string]any{defaults.ContainerDefaults.Annotation(): string(choice)}}})
		}
		if got := specOf(t, corev1.PodTemplateSpec{}, here).DockerDefaults; got != (choice == defaults.Adopted) {
			t.Errorf("%q: %t", choice, got)
		}
	}
}

func TestOOMScoresAsKubelets(t *testing.T) {
	asks := func(memory string) corev1.Container {
		return corev1.Container{Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"memory": resource.MustParse(memory)}}}
	}
	limited := corev1.Container{Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{"memory": resource.MustParse("500M"), "cpu": resource.MustParse("1")}}}
	sidecar := corev1.Container{RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}
	for name, c := range map[string]struct {
		pod  corev1.PodSpec
		want []int
	}{
		"best effort": {corev1.PodSpec{Containers: []corev1.Container{{}}}, []int{1000}},
		"guaranteed":  {corev1.PodSpec{Containers: []corev1.Container{limited}}, []int{-997}},
		"critical":    {corev1.PodSpec{Containers: []corev1.Container{{}}, PriorityClassName: "system-node-critical"}, []int{-997}},
		"burstable":   {corev1.PodSpec{Containers: []corev1.Container{asks("250M"), {}, asks("2G"), limited}}, []int{750, 999, 3, 500}},
		"sidecar":     {corev1.PodSpec{InitContainers: []corev1.Container{sidecar, {}}, Containers: []corev1.Container{asks("250M"), limited}}, []int{750, 999, 750, 500}},
	} {
		var got []int
		for _, container := range specOf(t, corev1.PodTemplateSpec{Spec: c.pod}, stored{}).Containers {
			got = append(got, container.OOMScoreAdj)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// timed are Sources that can make tokens.
type timed struct{ stored }

func (timed) Timed() bool { return true }

func TestAPodsOnlyUserReadsItsToken(t *testing.T) {
	for _, c := range []struct {
		second *corev1.SecurityContext
		want   uint32
	}{{nil, 0o444}, {&corev1.SecurityContext{RunAsUser: new(int64(8))}, 0o400}} {
		pod := Pod{Sources: timed{}, Template: &corev1.PodTemplateSpec{Spec: corev1.PodSpec{
			SecurityContext: &corev1.PodSecurityContext{RunAsUser: new(int64(7))}, Containers: []corev1.Container{{}, {SecurityContext: c.second}},
		}}}
		if f, err := pod.tokenFile("v", &corev1.ServiceAccountTokenProjection{}, new(int32(0o400))); err != nil || f.Mode != c.want {
			t.Errorf("mode %o, %v; want %o", f.Mode, err, c.want)
		}
	}
}
