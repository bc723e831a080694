package proxy

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"

	"holon/node/network"
)

// The proxy dials only the pods that a client may reach, and tells their nodes who it is.
func TestPoliciesChooseThePods(t *testing.T) {
	var dialed []string
	p := New(func(_ context.Context, to network.Target) (net.Conn, error) {
		dialed = append(dialed, to.From.Pod+" to "+to.Pod)
		return nil, errors.New("refused")
	}, slog.New(slog.DiscardHandler))
	defer p.Close()
	client, server := netip.MustParseAddr("10.88.0.2"), netip.MustParseAddr("10.88.0.3")
	only := func(group int, protocol string) network.Isolation {
		ports := []network.PortRange{{Protocol: protocol, First: 8080, Last: 8080}}
		return network.Isolation{By: []string{"p"}, Allows: []network.PolicyRule{{Group: group, Ports: ports}}}
	}
	policy := &network.Policy{Node: "n1", Groups: []network.Group{{Pods: []int{0}}, {Pods: []int{1}}}, Pods: []network.Pod{
		{Party: network.Party{Node: "n1", Pod: "client", Address: client}, Routed: true},
		{Party: network.IngressController},
		{Party: network.Party{Node: "n1", Pod: "near", Address: server}, Routed: true, Ingress: only(0, "UDP")},
		{Party: network.Party{Node: "n2", Pod: "far", Address: server}, Ingress: only(0, "TCP")},
		{Party: network.Party{Node: "n3", Pod: "public", Address: server}, Ingress: only(1, "TCP")},
	}}
	s := network.Service{Ports: []network.Port{{Protocol: "TCP", Port: 80}, {Protocol: "UDP", Port: 80}}}
	for _, pod := range policy.Pods[2:] {
		e := network.Endpoint{Node: pod.Node, Pod: pod.Pod, Address: server, Far: !pod.Routed, Ready: true, Ports: []int32{8080, 8080}}
		s.Endpoints = append(s.Endpoints, e)
	}
	for _, u := range []network.Update{{Policy: policy}, {Whole: true, Services: []network.Service{s}}} {
		if _, err := p.Apply(t.Context(), u); err != nil {
			t.Fatal(err)
		}
	}
	for _, from := range []netip.Addr{client, netip.MustParseAddr("192.0.2.1")} {
		for port := range s.Ports {
			_, _, _ = p.first(t.Context(), &s, port, network.Asker{Client: from})
		}
	}
	_, _ = p.Reach(t.Context(), "", "", 80)
	if want := []string{"client to far", "client to near", "holon:ingress to public"}; !slices.Equal(dialed, want) {
		t.Errorf("dialed %q, want %q", dialed, want)
	}
}
