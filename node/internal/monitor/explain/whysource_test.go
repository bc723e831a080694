package explain

import (
	"net/netip"
	"strings"
	"testing"

	"holon/node/network"
)

func TestWhyAPodDoesNotSeeItsClient(t *testing.T) {
	for want, change := range map[string]func(*sourceFacts, *network.Service){
		"":                                  func(*sourceFacts, *network.Service) {},
		"set externalTrafficPolicy: Local":  func(_ *sourceFacts, s *network.Service) { s.Ports[0].NodePort = 30080 },
		"in place of one that uses IPv6":    func(_ *sourceFacts, s *network.Service) { s.Ports[0].OnNodes, s.ExternalLocal = true, true },
		"adopt pod-source-addresses":        func(f *sourceFacts, _ *network.Service) { f.adopted = false },
		"to near, on the same bridge":       func(f *sourceFacts, _ *network.Service) { f.neighbours = false },
		"to far, which the pod network":     func(_ *sourceFacts, s *network.Service) { s.Endpoints[1].Routed = false },
		"to far, in the network of another": func(f *sourceFacts, _ *network.Service) { f.nodes["n2"] = sourceNode{"3", "10.244.2.2"} },
		"to far, on a node with another":    func(f *sourceFacts, _ *network.Service) { f.nodes["n2"] = sourceNode{"2", "192.0.2.2"} },
	} {
		f := sourceFacts{adopted: true, neighbours: true, version: "3", nodes: map[string]sourceNode{"n1": {"3", "192.0.2.1"}, "n2": {"3", "192.0.2.2"}}}
		s := network.Service{Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Port: 80}}, Endpoints: []network.Endpoint{
			{Pod: "near", Node: "n1", Near: network.SameNode, Address: netip.MustParseAddr("10.244.1.2"), Ready: true},
			{Pod: "far", Node: "n2", Far: true, Routed: true, Address: netip.MustParseAddr("10.244.2.2"), Ready: true},
		}}
		change(&f, &s)
		if said := f.hidden(&s); len(said) != min(len(want), 1) || !strings.Contains(strings.Join(said, ""), want) {
			t.Errorf("it says %q, want one line with %q", said, want)
		}
	}
}
