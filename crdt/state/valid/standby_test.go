package valid

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestWhoCannotHaveAStandbyIsToldWhy(t *testing.T) {
	for _, c := range []struct{ annotations, spec, refusal string }{
		{"", "containers: [{ports: [{containerPort: 80}]}], volumes: [{emptyDir: {}}]", ""},
		{"", "topologySpreadConstraints: [{whenUnsatisfiable: ScheduleAnyway}]", ""},
		{"holon.dev/stand-in: never", "", "run twice"},
		{"holon.dev/at-most-once: 10s", "", "run twice"},
		{"", "volumes: [{persistentVolumeClaim: {claimName: data}}]", "claims"},
		{"", "hostNetwork: true", "ports"},
		{"", "initContainers: [{ports: [{hostPort: 80}]}]", "ports"},
		{"", "containers: [{resources: {limits: {example.com/stick: 1}}}]", "devices"},
		{"", "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone}]}}", "affinity"},
		{"", "topologySpreadConstraints: [{whenUnsatisfiable: DoNotSchedule}]", "spread"},
	} {
		var pod corev1.Pod
		if err := yaml.Unmarshal([]byte("{metadata: {annotations: {holon.dev/warm-standby: 'true', "+c.annotations+"}}, spec: {"+c.spec+"}}"), &pod); err != nil {
			t.Fatal(err)
		}
		errs := validateStandby(pod.Annotations, &pod.Spec)
		if may := c.refusal == ""; may != (len(errs) == 0) || may != WarmStandby(pod.Annotations, &pod.Spec) || !may && !strings.Contains(errs[0].Error(), c.refusal) {
			t.Errorf("%+v: %v", c, errs)
		}
	}
	if validateStandby(map[string]string{WarmStandbyAnnotation: "yes"}, &corev1.PodSpec{}) == nil {
		t.Error("a value that means nothing is accepted")
	}
}
