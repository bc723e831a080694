package core

import (
	"crypto/ed25519"
	"net/netip"
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/network"
	"holon/p2p/cert"
	"holon/runtime"
)

func TestOnlyAMemberSaysItsKeys(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	_, other, _ := ed25519.GenerateKey(nil)
	for name, spoil := range map[string]func(*state.Tunnel){
		"":                  func(*state.Tunnel) {},
		"another key":       func(x *state.Tunnel) { x.WireGuard[0]++ },
		"another port":      func(x *state.Tunnel) { x.Port++ },
		"another signer":    func(x *state.Tunnel) { x.Sign(other) },
		"a key that is cut": func(x *state.Tunnel) { x.TLS = nil; x.Sign(key) },
	} {
		x := &state.Tunnel{WireGuard: make([]byte, 32), TLS: make([]byte, 32)}
		x.Sign(key)
		if spoil(x); signedBy(x, cert.PeerIDOf(public)) != (name == "") {
			t.Errorf("a tunnel with %q is believed: %v", name, name != "")
		}
	}
}

// inOverlay is a crowd in which node i has claimed 10.244.i.0/24.
func inOverlay(t *testing.T, nodes int) *crowd {
	x := newCrowd(t, nodes, state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 4})
	x.cfg.PodRange, x.cfg.Tunnel = state.PodRange, &state.Tunnel{WireGuard: make([]byte, 32), TLS: make([]byte, 32)}
	for i, name := range x.nodes {
		b := x.members.byName[name]
		b.Peer, b.Subnet, b.Tunnel = string(b.peer), network.Subnet(state.PodRange, uint32(i)), x.cfg.Tunnel
	}
	x.changed(aMember)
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
		x.readdressed()
		orders := x.Step(x.now, Observed{Pods: pods}).Run
		if stopped := len(orders) == 1 && orders[0].Kind == Stop; stopped != lost {
			t.Fatalf("a pod in %s gets the orders %v", subnet, orders)
		}
		if !lost {
			continue
		}
		orders = slices.Concat(x.Step(x.now, Ordered{Order: orders[0]}).Run, x.Step(x.now, Observed{}).Run)
		want := runtime.Network{Subnet: x.overlay.own, Bridge: network.Bridge, MTU: network.MTU}
		if len(orders) != 1 || orders[0].Spec.Network != want {
			t.Errorf("it comes back by %v", orders)
		}
	}
}

func TestOnlyAddressesOfItsSubnetLeadToANode(t *testing.T) {
	x := inOverlay(t, 3)
	x.put(state.MakeKey(state.Services, "default", "db"), crdt.UID{9}, object{"spec": object{"selector": object{"app": "db"}}})
	x.rest()
	s := x.index.services.byName["default"]["db"]
	for _, address := range []string{"10.244.1.2", "10.244.2.2", "10.88.0.2"} {
		s.parts[crdt.UID{8}] = append(s.parts[crdt.UID{8}], state.Endpoint{Pod: address, Node: "n0001", Address: netip.MustParseAddr(address)})
	}
	x.deriveService(s.Key)
	if e := s.told.Endpoints; !e[0].Routed || e[1].Routed || e[2].Routed {
		t.Errorf("%+v", e)
	}
}

func TestARelayIsChosenWhenAPeerHearsNothing(t *testing.T) {
	x := inOverlay(t, 3)
	said := *x.statusOf("n0001")
	said.Seq, said.Unheard = said.Seq+1, []string{"n0000"}
	x.receiveStatus("p0001", &said)
	if u := x.Step(x.now+time.Millisecond, Woke{}).Services; u == nil || u.Overlay == nil || u.Overlay.Peers[0].Via != "n0002" {
		t.Errorf("the data path hears %+v", u)
	}
}
