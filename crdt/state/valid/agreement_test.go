package valid

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestAtMostOnce(t *testing.T) {
	limited := func(cpu string) corev1.PodSpec {
		return corev1.PodSpec{InitContainers: []corev1.Container{{Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{"cpu": resource.MustParse(cpu)}}}}}
	}
	for _, c := range []struct {
		text    string
		spec    corev1.PodSpec
		term    time.Duration
		refusal string
	}{
		{text: "true", term: TermDefault},
		{text: "10s", spec: limited("100m"), term: 10 * time.Second},
		{text: "false", spec: corev1.PodSpec{HostPID: true}},
		{text: "1s", refusal: "from 5s to 2m0s"},
		{text: "yes", refusal: `must be "true"`},
		{text: "true", spec: corev1.PodSpec{HostPID: true}, term: TermDefault, refusal: "hostPID"},
		{text: "true", spec: corev1.PodSpec{ShareProcessNamespace: new(true)}, term: TermDefault, refusal: "shareProcessNamespace"},
		{text: "true", spec: limited("50m"), term: TermDefault, refusal: "below 100m"},
	} {
		notes := map[string]string{AtMostOnceAnnotation: c.text}
		errs := validateAtMostOnce(notes, &c.spec)
		if (len(errs) > 0) != (c.refusal != "") || len(errs) > 0 && !strings.Contains(errs[0].Error(), c.refusal) {
			t.Errorf("%q: %v, want %q", c.text, errs, c.refusal)
		}
		if p := PolicyOf(false, notes, nil); p.Term != c.term || p.StandIn != (c.term > 0) {
			t.Errorf("%q: %+v", c.text, p)
		}
	}
}
