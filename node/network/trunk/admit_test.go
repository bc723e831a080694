package trunk

import (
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
