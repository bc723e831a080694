// Package carried says what a data path has to know of a Service: objects go in, data for
// node/network comes out.
package carried

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/network"
)

// Service is what a data path has to know of a Service.
func Service(s *state.Service, endpoints []state.Endpoint) network.Service {
	_, namespace, name := s.Key.Split()
	out := network.Service{Namespace: namespace, Name: name}
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		out.External = s.Spec.ExternalName
		return out
	}
	if s.WantsAddress() {
		out.Address = s.Given.Address
	} else if s.Lasts {
		out.Lasting = s.Given.Address
	}
	policies(&s.Spec, &out)
	composed(s.Object, &out)
	for i := range s.Spec.Ports {
		p := &s.Spec.Ports[i]
		port := network.Port{Name: p.Name, Protocol: string(cmp.Or(p.Protocol, corev1.ProtocolTCP)), Port: p.Port}
		if s.WantsNodePorts() {
			port.NodePort = s.Given.NodePorts[state.PortName(p)]
		}
		out.Ports = append(out.Ports, port)
	}
	out.Endpoints = slices.Grow(out.Endpoints, len(endpoints))
	for i := range endpoints {
		e := &endpoints[i]
		out.Endpoints = append(out.Endpoints, network.Endpoint{
			Pod: e.Pod, Node: e.Node, Host: e.Host, Address: e.Address, Ready: e.Ready, Ending: e.Ending, Ports: e.Ports,
		})
	}
	return out
}

const (
	// aliasesAnnotation lists, by commas, the names of a Compose service that no Service can have.
	aliasesAnnotation = "compose.holon.dev/aliases"
	// networksAnnotation lists the networks that it is on.
	networksAnnotation = "compose.holon.dev/networks"
)

// composed adds what the name server has to know of a Compose service.
func composed(object map[string]any, out *network.Service) {
	meta, _ := object["metadata"].(map[string]any)
	labels, _ := meta["labels"].(map[string]any)
	notes, _ := meta["annotations"].(map[string]any)
	out.Project, _ = labels[defaults.ProjectLabel].(string)
	if aliases, _ := notes[aliasesAnnotation].(string); aliases != "" && out.Project != "" {
		out.Aliases = strings.Split(aliases, ",")
	}
	if networks, _ := notes[networksAnnotation].(string); networks != "" && out.Project != "" {
		out.Networks = strings.Split(networks, ",")
	}
	out.Member, _ = labels[defaults.ServiceLabel].(string)
}

// policies adds which of its pods a Service wants a client to get.
func policies(spec *corev1.ServiceSpec, out *network.Service) {
	if spec.SessionAffinity == corev1.ServiceAffinityClientIP {
		seconds := corev1.DefaultClientIPServiceAffinitySeconds
		if config := spec.SessionAffinityConfig; config != nil && config.ClientIP != nil && config.ClientIP.TimeoutSeconds != nil {
			seconds = cmp.Or(*config.ClientIP.TimeoutSeconds, seconds)
		}
		out.Affinity = time.Duration(seconds) * time.Second
	}
	out.InternalLocal = spec.InternalTrafficPolicy != nil && *spec.InternalTrafficPolicy == corev1.ServiceInternalTrafficPolicyLocal
	out.ExternalLocal = spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
	out.Prefer = Prefers(spec)
}

// Prefers says which pods a Service prefers to others.
func Prefers(spec *corev1.ServiceSpec) network.Near {
	if spec.TrafficDistribution == nil {
		return network.Elsewhere
	}
	switch *spec.TrafficDistribution {
	case corev1.ServiceTrafficDistributionPreferSameNode:
		return network.SameNode
	case corev1.ServiceTrafficDistributionPreferSameZone, corev1.ServiceTrafficDistributionPreferClose:
		return network.SameZone
	}
	return network.Elsewhere
}
