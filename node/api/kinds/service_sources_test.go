package kinds

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestApplySaysWhereLocalKeepsNoAddress(t *testing.T) {
	for want, change := range map[string]func(*corev1.ServiceSpec){
		"":              func(*corev1.ServiceSpec) {},
		"has no effect": func(s *corev1.ServiceSpec) { s.Type = corev1.ServiceTypeClusterIP },
		"are not pods":  func(s *corev1.ServiceSpec) { s.Selector = nil },
		"IPv6 client":   func(s *corev1.ServiceSpec) { s.ExternalIPs = []string{"192.0.2.9", "fd00::9"} },
	} {
		s := corev1.Service{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, Selector: map[string]string{"app": "web"}}}
		change(&s.Spec)
		if said := adviseOnSources(&s.Spec); said != nil {
			t.Errorf("without the policy it says %q", said)
		}
		s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
		if said := strings.Join(adviseService(&s), "\n"); !strings.Contains(said, want) || want == "" && said != "" {
			t.Errorf("it says %q, want %q", said, want)
		}
	}
}
