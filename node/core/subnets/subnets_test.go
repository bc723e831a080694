package subnets

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holon/crdt/state"
)

func member(i int) *state.Member {
	tunnel := &state.Tunnel{WireGuard: make([]byte, 32), TLS: make([]byte, 32)}
	return &state.Member{Peer: fmt.Sprint("p", i), Name: fmt.Sprint("n", i), Tunnel: tunnel}
}

func ownersOf(members []*state.Member) Owners {
	o := Owners{}
	for _, m := range members {
		o.Add(new(*m))
	}
	return o
}

// Members that all claim at once, again and again, end with subnets of their own, and nobody loses one in a later round.
func TestClaimsSettle(t *testing.T) {
	within := netip.MustParsePrefix("10.244.0.0/21")
	rapid.Check(t, func(t *rapid.T) {
		var members []*state.Member
		for _, i := range rapid.SliceOfNDistinct(rapid.IntRange(0, 999), 1, 10, rapid.ID).Draw(t, "members") {
			members = append(members, member(i))
		}
		for range members {
			view := ownersOf(rapid.Permutation(members).Draw(t, "order"))
			for _, m := range members {
				had := view.Of(m)
				if m.Subnet = view.Choose(m, within); had.IsValid() && m.Subnet != had {
					t.Fatalf("%s leaves %s for %s", m.Name, had, m.Subnet)
				}
			}
		}
		owners := ownersOf(members)
		if len(owners) != min(len(members), 8) {
			t.Fatalf("%d members have %d of 8 subnets", len(members), len(owners))
		}
		for _, m := range members {
			if m.Subnet.IsValid() && (owners.Of(m) != m.Subnet || !within.Overlaps(m.Subnet)) {
				t.Fatalf("%s claims %s, which is not its own", m.Name, m.Subnet)
			}
		}
	})
}

func TestClaimsThatDoNotCount(t *testing.T) {
	for name, spoil := range map[string]func(*state.Member){
		"has left":        func(m *state.Member) { m.Left = true },
		"has no tunnel":   func(m *state.Member) { m.Tunnel = nil },
		"wants too much":  func(m *state.Member) { m.Subnet = netip.MustParsePrefix("10.244.0.0/16") },
		"names a host":    func(m *state.Member) { m.Subnet = netip.MustParsePrefix("10.244.0.7/24") },
		"claims for IPv6": func(m *state.Member) { m.Subnet = netip.MustParsePrefix("fd00::/24") },
	} {
		m := member(1)
		m.Subnet = netip.MustParsePrefix("10.244.0.0/24")
		if spoil(m); len(ownersOf([]*state.Member{m})) > 0 {
			t.Errorf("a member that %s owns a subnet", name)
		}
	}
}

func TestBothEndsChooseOneRelay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"n0", "n1", "n2", "n3", "n4"}
		var nodes []Node
		for i := range names {
			unheard := rapid.SliceOfN(rapid.SampledFrom(names), 0, 2).Draw(t, "unheard")
			nodes = append(nodes, Node{member(i), &state.NodeStatus{Unheard: unheard}, true})
		}
		via := map[[2]string]string{}
		for i, n := range nodes {
			for _, p := range Peers(n, slices.Delete(slices.Clone(nodes), i, i+1)) {
				via[[2]string{n.Name, p.Node}] = p.Via
			}
		}
		a, b := nodes[3], nodes[1]
		there, back := via[[2]string{a.Name, b.Name}], via[[2]string{b.Name, a.Name}]
		could := func(n Node) bool { return n != a && n != b && linked(a, n) && linked(b, n) }
		needed := !linked(a, b) && slices.ContainsFunc(nodes, could)
		if there != back || needed != (there != "") || needed && !could(nodes[slices.Index(names, there)]) {
			t.Fatalf("there by %q, back by %q; a relay is needed and possible: %v", there, back, needed)
		}
	})
}
