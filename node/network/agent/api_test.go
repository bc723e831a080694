package agent

import (
	"net/netip"
	"testing"

	"holon/node/network"
)

func TestTheRelayLeadsOnlyToOtherNodes(t *testing.T) {
	own := network.Endpoint{Node: "n1", Ready: true, Ports: []int32{6443}}
	other := network.Endpoint{Node: "n2", Ending: true, Ports: []int32{7443}}
	at := []netip.Addr{netip.MustParseAddr("192.0.2.240")}
	relay := relayService(network.Service{Endpoints: []network.Endpoint{own, other}}, at)
	if relay.Gone || relay.Ports[0].Port != 6443 || len(relay.Endpoints) != 1 || relay.Endpoints[0].Node != "n2" || !relay.Endpoints[0].Ready {
		t.Errorf("the relay is %+v", relay)
	}
	if !relayService(network.Service{Endpoints: []network.Endpoint{own}}, at).Gone || !relayService(network.Service{Endpoints: []network.Endpoint{own, other}}, nil).Gone {
		t.Error("there is a relay without another node, or without an address")
	}
}
