package ingresses

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"holon/crdt/state"
	"holon/node/core"
)

func TestTheFloatingAddressOfIngresses(t *testing.T) {
	a := netip.MustParseAddr("192.0.2.240")
	member := func(name, is string, f state.Floating) core.MemberView {
		f.Links = []state.Link{{Subnet: netip.MustParsePrefix("192.0.2.1/24"), MAC: name}}
		return core.MemberView{Name: name, State: is, Status: &state.NodeStatus{Floating: f}}
	}
	holds := state.Floating{Held: []netip.Addr{a}}
	sees := func(mac string) state.Floating { return state.Floating{Seen: []state.Sighting{{Address: a, MAC: mac}}} }
	for name, c := range map[string]struct {
		members []core.MemberView
		want    []float
	}{
		"it is held":           {[]core.MemberView{member("n1", "alive", holds)}, []float{{a, "n1"}}},
		"its holder has died":  {[]core.MemberView{member("n1", "unreachable", holds), member("n2", "alive", state.Floating{})}, []float{{a, ""}}},
		"the mesh is cut":      {[]core.MemberView{member("n1", "unreachable", holds), member("n2", "alive", sees("n1"))}, []float{{a, ""}}},
		"a printer has it":     {[]core.MemberView{member("n1", "alive", sees("printer"))}, nil},
		"its site is far away": {[]core.MemberView{member("n1", "unreachable", holds)}, nil},
	} {
		if got := floatsOf([]netip.Addr{a, a.Next()}, c.members); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestIngressesPreferTheAddressesThatAreKeptForThem(t *testing.T) {
	pool := func(text string, auto bool) *state.Pool {
		addresses, _ := state.ParseFloats(text)
		return &state.Pool{Addresses: addresses, AutoAssign: auto}
	}
	got := candidates([]*state.Pool{pool("192.0.2.1", false), pool("192.0.2.8-192.0.2.9", true), pool("198.51.100.1", true)})
	if fmt.Sprint(got) != "[192.0.2.8 198.51.100.1 192.0.2.9]" {
		t.Errorf("the candidates are %v", got)
	}
}
