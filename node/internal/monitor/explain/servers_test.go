package explain

import (
	"net/netip"
	"testing"

	"holon/crdt/state"
	"holon/node/core"
)

func TestTheAPIsFloatingAddressWorksWithEveryHolder(t *testing.T) {
	far, near := netip.MustParseAddr("192.0.2.240"), netip.MustParseAddr("198.51.100.240")
	member := func(name, server, subnet string, seen ...state.Sighting) core.MemberView {
		return core.MemberView{Name: name, State: "alive", Status: &state.NodeStatus{
			Server: server, Floating: state.Floating{Links: []state.Link{{Subnet: netip.MustParsePrefix(subnet)}}, Seen: seen},
		}}
	}
	self := member("n1", "https://198.51.100.1:6443", "198.51.100.1/24")
	for name, c := range map[string]struct {
		other core.MemberView
		want  netip.Addr
	}{
		"its own subnet first":      {member("n2", "https://192.0.2.2:6443", "192.0.2.2/24"), near},
		"another port elsewhere":    {member("n2", "https://192.0.2.2:7443", "192.0.2.2/24"), near},
		"another port on this LAN":  {member("n2", "https://198.51.100.2:7443", "198.51.100.2/24"), far},
		"an API on loopback only":   {member("n2", "", "198.51.100.2/24"), far},
		"a device has the address":  {member("n2", "https://198.51.100.2:6443", "198.51.100.2/24", state.Sighting{Address: near}), far},
		"a member never heard from": {core.MemberView{Name: "n2"}, near},
	} {
		if got := floatForAPI([]netip.Addr{far, near}, 6443, "n1", []core.MemberView{self, c.other}); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
