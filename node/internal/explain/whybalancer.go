package explain

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/kinds"
)

// whereItAnswers says where clients outside the cluster reach a Service, or why they do not.
func whereItAnswers(s *corev1.Service) []string {
	say := kinds.Pending(s)
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer && !valid.Balanced(&s.Spec) {
		say = append(say, fmt.Sprintf("holon leaves its external address to the controller of the class %q", *s.Spec.LoadBalancerClass))
	}
	wish, _ := valid.WishOf(s) // its conditions tell of errors
	for _, c := range s.Status.Conditions {
		if c.Status != metav1.ConditionTrue || c.Type != state.LoadBalancerAssigned && c.Type != state.ExternalIPsAssigned {
			continue
		}
		if len(wish.Sources) > 0 {
			c.Message += fmt.Sprintf(", but only to clients in %v", wish.Sources)
		}
		say = append(say, c.Message)
	}
	return say
}
