package podspec

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// The API extends a token to a year only if it asks for exactly this life, as in Kubernetes.
func TestTheMountedTokenAsksToBeExtendedAndIsStillRenewed(t *testing.T) {
	template := WithAccess(&corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{}}}})
	source := template.Spec.Volumes[0].Projected.Sources[0].ServiceAccountToken
	if life, age := tokenLife(source), TokenAge(template); life != 3607*time.Second || source.Audience != "" || age == 0 || age > time.Hour {
		t.Errorf("it lasts %v for %q, and is renewed after %v", life, source.Audience, age)
	}
}
