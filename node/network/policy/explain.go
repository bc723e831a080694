package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/node/network"
)

// namesMax bounds how many names one sentence lists.
const namesMax = 5

// Selecting names the policies that select a pod.
func Selecting(policies []*networkingv1.NetworkPolicy, namespace string, pod labels.Set) (names []string) {
	for _, p := range policies {
		if p.Namespace == namespace && selectorOf(&p.Spec.PodSelector).Matches(pod) {
			names = append(names, p.Name)
		}
	}
	return names
}

// Explain says which policies are in the way of connections to a Service, port by port.
func Explain(p *network.Policy, s *network.Service) (say []string) {
	for i, port := range s.Ports {
		ingress, egress := obstacles(p, s, i)
		for _, words := range slices.Sorted(maps.Keys(ingress)) {
			say = append(say, fmt.Sprintf("port %d of %s: %s", port.Port, List(ingress[words]), words))
		}
		for _, by := range slices.Sorted(maps.Keys(egress)) {
			say = append(say, fmt.Sprintf("port %d: NetworkPolicy %s denies egress to it from %s", port.Port, by, List(egress[by])))
		}
	}
	return say
}

// obstacles lists endpoints by whom they let in, and the clients that those would let in by the policies that hold them back.
func obstacles(p *network.Policy, s *network.Service, port int) (ingress, egress map[string][]string) {
	ingress, egress = map[string][]string{}, map[string][]string{}
	held := map[int]bool{}
	for _, e := range s.Endpoints {
		if port >= len(e.Ports) || e.Ports[port] == 0 {
			continue
		}
		protocol, number := s.Ports[port].Protocol, uint16(e.Ports[port])
		server := slices.IndexFunc(p.Pods, func(o network.Pod) bool { return o.Node == e.Node && o.Namespace == s.Namespace && o.Pod == e.Pod })
		var in network.Isolation
		if server >= 0 {
			in = p.Pods[server].Ingress
		}
		if peers, all := admitted(p, &in, protocol, number); !all {
			words := fmt.Sprintf("NetworkPolicy %s allows ingress to %d/%s from %s", List(in.By), number, protocol, peers)
			ingress[words] = append(ingress[words], e.Pod)
		}
		for i := range p.Pods {
			client := &p.Pods[i]
			if i == server || held[i] || p.Allows(&client.Egress, server, e.Address, protocol, number) {
				continue
			}
			if held[i] = p.Allows(&in, i, client.Address, protocol, number); held[i] {
				by := List(client.Egress.By)
				egress[by] = append(egress[by], nameOf(client))
			}
		}
	}
	return ingress, egress
}

// admitted says who may connect to a port.
func admitted(p *network.Policy, in *network.Isolation, protocol string, port uint16) (words string, all bool) {
	var peers []string
	all = !in.Isolated()
	for _, r := range in.Allows {
		if !r.Covers(protocol, port) {
			continue
		}
		g := &p.Groups[r.Group]
		all = all || g.All
		for _, i := range g.Pods {
			peers = append(peers, nameOf(&p.Pods[i]))
		}
		for _, addresses := range g.Ranges {
			peers = append(peers, addresses.First.String()+"-"+addresses.Last.String())
		}
	}
	if len(peers) == 0 {
		return "nobody", all
	}
	return List(peers) + " only", all
}

func nameOf(p *network.Pod) string {
	if p.Party == network.IngressController {
		return "Ingresses"
	}
	return p.Namespace + "/" + p.Pod
}

// List names the first few in order, each once.
func List(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if more := len(names) - namesMax; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namesMax], ", "), more)
	}
	return strings.Join(names, ", ")
}
