package core

import (
	"crypto/ed25519"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
	"holon/p2p/cert"
	"holon/runtime"
)

// inOverlay is a crowd in which node i has claimed 10.244.i.0/24.
func inOverlay(t *testing.T, nodes int) *crowd {
	x := newCrowd(t, nodes, state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 4})
	public, key, _ := ed25519.GenerateKey(nil)
	tunnel := &state.Tunnel{WireGuard: make([]byte, 32), TLS: make([]byte, 32)}
	tunnel.Sign(key)
	x.cfg.Peer, x.cfg.PodRange, x.cfg.Tunnel = cert.PeerIDOf(public), state.PodRange, tunnel
	host := x.env.Host
	x.boot(0)
	for i := range nodes {
		m := state.Member{Name: fmt.Sprintf("n%04d", i), Peer: string(x.cfg.Peer), Subnet: network.Subnet(state.PodRange, uint32(i)), Tunnel: tunnel}
		if x.nodes = append(x.nodes, m.Name); i > 0 {
			m.Peer = string(peerOf(m.Name))
		}
		x.roster.Assume(m, x.now)
	}
	x.Step(x.now, HostChanged{Host: host})
	x.Step(x.now, Observed{})
	for _, name := range x.nodes[1:] {
		x.say(name, host.Allocatable, nil)
	}
	x.rest()
	return x
}

func TestOnlyPodsOfALostSubnetAreRecreated(t *testing.T) {
	for subnet, lost := range map[netip.Prefix]bool{{}: false, network.Subnet(state.PodRange, 0): false, network.Subnet(state.PodRange, 9): true} {
		x := inOverlay(t, 1)
		x.create(0, object{})
		x.rest()
		pods := x.pods(Order{Kind: Stop})
		pods[0].Subnet = subnet
		x.env.Journal.Note(step.OwnSubnetChanged)
		orders := x.Step(x.now, Observed{Pods: pods}).Run
		if stopped := len(orders) == 1 && orders[0].Kind == Stop; stopped != lost {
			t.Fatalf("a pod in %s gets the orders %v", subnet, orders)
		}
		if !lost {
			continue
		}
		orders = slices.Concat(x.Step(x.now, Ordered{Order: orders[0]}).Run, x.Step(x.now, Observed{}).Run)
		want := runtime.Network{Subnet: network.Subnet(state.PodRange, 0), Bridge: network.Bridge, MTU: network.MTU}
		if len(orders) != 1 || orders[0].Spec.Network != want {
			t.Errorf("it comes back by %v", orders)
		}
	}
}

func TestOnlyAddressesOfItsSubnetLeadToANode(t *testing.T) {
	x := inOverlay(t, 3)
	told := x.serve("db", object{}, "n0001", "10.244.1.2", "n0001", "10.244.2.2", "n0001", "10.88.0.2")
	if e := told().Endpoints; !e[0].Routed || e[1].Routed || e[2].Routed {
		t.Errorf("%+v", e)
	}
}

func TestARelayIsChosenWhenAPeerHearsNothing(t *testing.T) {
	x := inOverlay(t, 3)
	x.resay("n0001", func(s *state.NodeStatus) { s.Unheard = []string{"n0000"} })
	if u := x.Step(x.now+time.Millisecond, Woke{}).Services; u == nil || u.Overlay == nil || u.Overlay.Peers[0].Via != "n0002" {
		t.Errorf("the data path hears %+v", u)
	}
}
