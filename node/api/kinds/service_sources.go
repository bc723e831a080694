package kinds

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// adviseOnSources says where externalTrafficPolicy: Local will not show the client's address, which is what people set it for.
func adviseOnSources(s *corev1.ServiceSpec) []string {
	const field = "spec.externalTrafficPolicy Local: "
	isIPv6 := func(text string) bool {
		a, _ := netip.ParseAddr(text)
		return a.Is6()
	}
	switch {
	case s.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal:
	case s.Type != corev1.ServiceTypeNodePort && s.Type != corev1.ServiceTypeLoadBalancer && len(s.ExternalIPs) == 0:
		return []string{field + "has no effect: only NodePort and LoadBalancer Services, and those with externalIPs, have outside clients"}
	case len(s.Selector) == 0:
		return []string{field + "endpoints that are not pods see the node's address, not the client's"}
	case isIPv6(s.LoadBalancerIP) || slices.ContainsFunc(s.ExternalIPs, isIPv6):
		return []string{field + "pods have only IPv4, so they see the node's address in place of an IPv6 client's; for HTTP, an Ingress passes it on"}
	}
	return nil
}
