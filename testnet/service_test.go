package testnet

import (
	"testing"
	"time"

	"holon/crdt/state"
)

// address is the one of a Service, as a node shows it.
func (n *Node) address(key state.Key) string {
	spec, _ := n.shown[key]["spec"].(map[string]any)
	address, _ := spec["clusterIP"].(string)
	return address
}

// The address of a Service is written down once. Where both sides of a split gave one to two
// Services, the older one keeps it, on every node.
func TestServicesKeepTheirAddresses(t *testing.T) {
	s := newStage(t, 4)
	put := func(n *Node, name, asks string) {
		spec := map[string]any{"type": "NodePort", "ports": []any{map[string]any{"port": int64(80), "protocol": "TCP"}}}
		if asks != "" {
			spec["clusterIP"] = asks
		}
		s.put(n, serviceKey(name), map[string]any{"spec": spec})
	}
	put(s.node(1), "first", "")
	first := s.node(1).address(serviceKey("first"))
	if first == "" {
		t.Fatal("it has no address once it is acknowledged")
	}
	same := func(name, want string) func() bool {
		return func() bool {
			for _, n := range s.nodes {
				if n.address(serviceKey(name)) != want {
					return false
				}
			}
			return want != ""
		}
	}
	s.within(5*time.Second, "all show one address", same("first", first))
	s.split([]int{1, 2}, []int{3, 4})
	s.Run(5 * time.Second)
	const wanted = "10.96.9.9"
	put(s.node(1), "older", wanted)
	s.Run(time.Second)
	put(s.node(3), "younger", wanted)
	s.Run(3 * time.Second)
	if a, b := s.node(2).address(serviceKey("older")), s.node(4).address(serviceKey("younger")); a != wanted || b != wanted {
		t.Fatalf("the sides show %s and %s, want %s twice", a, b, wanted)
	}
	s.net.heal()
	s.within(20*time.Second, "the older one keeps it", same("older", wanted))
	s.within(20*time.Second, "the younger one has another", func() bool {
		a := s.node(1).address(serviceKey("younger"))
		return a != wanted && same("younger", a)()
	})
	if s.said("ClusterIPReallocated") == 0 {
		t.Error("nobody says that an address has moved")
	}
	if !same("first", first)() {
		t.Error("the address of another Service has moved")
	}
}

// One side moves a Service after a collision, while the other gives it a node port and so writes its former address
// again. After the heal it has the new address and the node port.
func TestAnEditDoesNotUndoAReallocation(t *testing.T) {
	const wanted = "10.96.9.9"
	s, older, younger := newStage(t, 3), serviceKey("older"), serviceKey("younger")
	asking := map[string]any{"spec": map[string]any{"clusterIP": wanted, "ports": []any{map[string]any{"port": int64(80), "protocol": "TCP"}}}}
	s.split([]int{1}, []int{2, 3})
	s.put(s.node(1), older, asking)
	s.put(s.node(2), younger, asking)
	s.Run(10 * time.Second)
	s.split([]int{1, 2}, []int{3})
	s.within(20*time.Second, "the younger one moves", func() bool { return s.node(2).address(younger) != wanted })
	moved := s.node(2).address(younger)
	s.node(1).remove(older)
	for range 10 { // so that this side's write is the later one
		for _, kind := range []string{"ClusterIP", "NodePort"} {
			s.put(s.node(3), younger, map[string]any{"spec": map[string]any{"type": kind}})
		}
	}
	s.net.heal()
	s.always(20*time.Second, "it keeps its new address", func() bool { return s.node(2).address(younger) == moved })
	for _, n := range s.nodes {
		got, err := state.DecodeService(younger, n.seen[younger])
		if err != nil {
			t.Fatal(err)
		}
		if n.address(younger) != moved || len(got.Given.NodePorts) != 1 {
			t.Errorf("%s has %+v, want %s and a node port", n.name, got.Given, moved)
		}
	}
}
