package kinds

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// TestFieldsThatDoNotGoTogetherAreNamed, also in templates.
func TestFieldsThatDoNotGoTogetherAreNamed(t *testing.T) {
	spec := func(policy corev1.DNSPolicy) corev1.PodSpec {
		return corev1.PodSpec{DNSPolicy: policy, DNSConfig: &corev1.PodDNSConfig{}}
	}
	if said := AdvisePodSpec(&corev1.Pod{Spec: spec(corev1.DNSNone)}); len(said) > 0 {
		t.Errorf("it says %q", said)
	}
	d := &appsv1.Deployment{}
	d.Spec.Template.Spec = spec(corev1.DNSDefault)
	if said := strings.Join(AdvisePodSpec(d), "\n"); !strings.Contains(said, "dnsConfig") {
		t.Errorf("nothing of dnsConfig in %q", said)
	}
}

// TestAnAccountByItsOldName has no effect beside another by the new one.
func TestAnAccountByItsOldName(t *testing.T) {
	for _, c := range []struct {
		spec corev1.PodSpec
		want string
	}{
		{corev1.PodSpec{}, ""},
		{corev1.PodSpec{ServiceAccountName: "default", DeprecatedServiceAccount: "default"}, ""},
		{corev1.PodSpec{ServiceAccountName: "robot", DeprecatedServiceAccount: "robot"}, ""},
		{corev1.PodSpec{DeprecatedServiceAccount: "robot"}, ""},
		{corev1.PodSpec{ServiceAccountName: "other", DeprecatedServiceAccount: "robot"}, "spec.serviceAccount: has no effect"},
	} {
		said := strings.Join(AdvisePodSpec(&corev1.Pod{Spec: c.spec}), "\n")
		if (c.want == "") != (said == "") || !strings.Contains(said, c.want) {
			t.Errorf("%+v: it says %q, want %q", c.spec, said, c.want)
		}
	}
}
