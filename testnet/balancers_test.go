package testnet

import (
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
)

// externalIP is the first address in the status of a Service, as a node shows it.
func (n *Node) externalIP(key state.Key) string {
	status, _ := n.shown[key]["status"].(map[string]any)
	balancer, _ := status["loadBalancer"].(map[string]any)
	points, _ := balancer["ingress"].([]any)
	if len(points) == 0 {
		return ""
	}
	ip, _ := points[0].(map[string]any)["ip"].(string)
	return ip
}

func TestTheOlderServiceKeepsAFloatingAddress(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 4, LAN: true})
	put := func(n *Node, name string, port int64) {
		s.put(n, serviceKey(name), map[string]any{"spec": map[string]any{
			"type": "LoadBalancer", "ports": []any{map[string]any{"port": port, "protocol": "TCP"}},
		}})
	}
	shows := func(name, want string, nodes ...*Node) func() bool {
		return func() bool {
			return !slices.ContainsFunc(nodes, func(n *Node) bool { return n.externalIP(serviceKey(name)) != want })
		}
	}
	const first, second = "10.9.0.200", "10.9.0.201"
	// Age is by the logical clock, which says nothing of two sides. So this one is made before the split, as a plain Service.
	s.put(s.node(4), serviceKey("older"), map[string]any{"spec": map[string]any{"type": "ClusterIP"}})
	put(s.node(2), "early", 53)
	s.put(s.node(3), lanPool, map[string]any{"spec": map[string]any{"addresses": []any{first + "-" + second}}})
	s.within(10*time.Second, "a waiting Service gets an address of a new pool", shows("early", first, s.nodes...))

	s.split([]int{1, 2}, []int{3, 4})
	s.Run(5 * time.Second)
	put(s.node(4), "older", 8080)
	put(s.node(1), "younger", 8080)
	s.within(5*time.Second, "one side gives out the free address", shows("older", second, s.node(3), s.node(4)))
	s.within(5*time.Second, "and so does the other", shows("younger", second, s.node(1), s.node(2)))

	s.net.heal()
	s.within(20*time.Second, "the younger one shares the other address", shows("younger", first, s.nodes...))
	if !shows("older", second, s.nodes...)() || !shows("early", first, s.nodes...)() {
		t.Error("the address of an older Service has moved")
	}
	if s.said("LoadBalancerReallocated") == 0 {
		t.Error("nobody says that an address has moved")
	}
}
