package explain

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/kinds"
	"holon/node/network"
)

// whereItAnswers says where clients outside the cluster reach a Service, or why they do not. told may be nil.
func whereItAnswers(s *corev1.Service, told *network.Service) []string {
	say := kinds.Pending(s)
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer && !valid.Balanced(&s.Spec) {
		say = append(say, fmt.Sprintf("holon leaves its external address to the controller of the class %q", *s.Spec.LoadBalancerClass))
	}
	// The lines about floating addresses name their holders, and come later.
	onNodes := told != nil && slices.ContainsFunc(told.Ports, func(p network.Port) bool { return p.OnNodes })
	if onNodes && meta.IsStatusConditionTrue(s.Status.Conditions, state.LoadBalancerAssigned) {
		say = append(say, "it has no floating IPv4 address, so it answers on the nodes' own addresses")
	}
	if told != nil && len(told.Sources) > 0 {
		say = append(say, fmt.Sprintf("at its external addresses it serves only clients in %v", told.Sources))
	}
	return say
}
