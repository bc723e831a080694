package trunk

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"holon/node/network"
)

func TestAdmit(t *testing.T) {
	address := netip.MustParseAddr("10.88.0.2") // each host has a pod there
	pod := func(node, name string) network.Party {
		return network.Party{Node: node, Namespace: "shop", Pod: name, Address: address}
	}
	known := network.Services{{"shop", "db"}: {Endpoints: []network.Endpoint{
		{Pod: "db", Node: "n1", Address: address, Ports: []int32{5432, 0}},
		{Pod: "replica", Node: "n4", Address: address, Ports: []int32{5432, 0}},
	}}}
	fromAPI := network.Isolation{
		By: []string{"db"}, Allows: []network.PolicyRule{{Ports: []network.PortRange{{Protocol: "TCP", First: 5432, Last: 5432}}}},
	}
	judge := network.NewJudge(&network.Policy{
		Node: "n1", Groups: []network.Group{{Pods: []int{1}}},
		Pods: []network.Pod{{Party: pod("n1", "db"), Routed: true, Ingress: fromAPI}, {Party: pod("n2", "api")}, {Party: pod("n3", "front")}},
	}, network.Place{})
	for name, c := range map[string]struct {
		ask  Ask
		want string
	}{
		"an allowed pod":        {Ask{Pod: "db", Port: 5432, From: pod("n2", "api")}, "10.88.0.2:5432 <nil>"},
		"another protocol":      {Ask{Pod: "db", Port: 5432, From: pod("n2", "api"), UDP: true}, "denied by NetworkPolicy db"},
		"another pod":           {Ask{Pod: "db", Port: 5432, From: pod("n3", "front")}, "denied"},
		"an unknown pod":        {Ask{Pod: "db", Port: 5432, From: pod("n2", "new")}, "denied"},
		"another node":          {Ask{Pod: "db", Port: 5432, From: network.Party{Node: "n2"}}, "denied"},
		"an older version":      {Ask{Pod: "db", Port: 5432}, "denied"},
		"a port of no Service":  {Ask{Pod: "db", Port: 22}, "no Service"},
		"no port":               {Ask{Pod: "db"}, "no Service"},
		"a pod of another node": {Ask{Pod: "replica", Port: 5432}, "no Service"},
	} {
		c.ask.Namespace = "shop"
		if got := fmt.Sprint(Admit(c.ask, "n1", known, judge)); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	if _, err := Admit(Ask{Namespace: "shop", Pod: "db", Port: 5432}, "n1", known, nil); err != nil {
		t.Errorf("without policies: %v", err)
	}
}

func TestAPeerCannotLendAnAllowedNameToADeniedAddress(t *testing.T) {
	pod := func(node, name, address string) network.Party {
		return network.Party{Node: node, Namespace: "shop", Pod: name, Address: netip.MustParseAddr(address)}
	}
	db, api, front := pod("n1", "db", "10.244.1.2"), pod("n2", "api", "10.244.2.2"), pod("n3", "front", "10.244.3.2")
	known := network.Services{{"shop", "db"}: {Endpoints: []network.Endpoint{{Pod: "db", Node: "n1", Address: db.Address, Ports: []int32{5432}}}}}
	judge := network.NewJudge(&network.Policy{Node: "n1", Groups: []network.Group{{Pods: []int{1}}}, Pods: []network.Pod{
		{Party: db, Routed: true, Ingress: network.Isolation{By: []string{"db"}, Allows: []network.PolicyRule{{}}}},
		{Party: api, Routed: true}, {Party: front, Routed: true},
	}}, network.Place{})
	admit := func(from network.Party, as netip.Addr) (network.Target, error) {
		at := netip.AddrPortFrom(db.Address, 5432)
		return Admit(AskFor(network.Target{AddrPort: at, Far: "n1", Namespace: "shop", Pod: "db", From: from, As: as}), "n1", known, judge)
	}
	if to, err := admit(api, api.Address); err != nil || to.As != api.Address {
		t.Errorf("an allowed pod is admitted as %s: %v", to.As, err)
	}
	if to, err := admit(api, netip.Addr{}); err != nil || to.As.IsValid() {
		t.Errorf("a client whose address is not to be kept is admitted as %s: %v", to.As, err)
	}
	for _, from := range []network.Party{pod("n2", "api", "10.244.3.2"), pod("n3", "front", "10.244.2.2")} {
		if to, err := admit(from, from.Address); !errors.Is(err, network.ErrDenied) {
			t.Errorf("%s with the address of another pod is admitted as %s: %v", from.Pod, to.As, err)
		}
	}
}
