package hostaddr

import (
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func addrs(text string) (out []netip.Addr) {
	for _, f := range strings.Fields(text) {
		out = append(out, netip.MustParseAddr(f))
	}
	return out
}

func TestOrder(t *testing.T) {
	lo := Card{Name: "lo", Addrs: addrs("127.0.0.1 ::1")}
	dockers := []Card{{Name: "docker0", Addrs: addrs("172.17.0.1")}}
	for i := range 8 {
		dockers = append(dockers, Card{Name: fmt.Sprintf("br-%012x", i), Addrs: addrs(fmt.Sprintf("172.%d.0.1", 18+i))})
	}
	eth := Card{Name: "eth0", Gateway: true, Addrs: addrs("192.0.2.7 fe80::1")}
	pods := []Card{{Name: "holon0", Island: true, Addrs: addrs("10.244.1.1")}, {Name: "holon-wg", Addrs: addrs("10.244.1.0")}}
	for name, c := range map[string]struct {
		cards []Card
		want  string // those in brackets are inner ones
	}{
		"nothing":              {nil, ""},
		"the pod network":      {append(pods, eth), "192.0.2.7"},
		"only the pod network": {pods, ""},
		"only loopback":        {[]Card{lo}, ""},
		"eight bridges":        {append(append([]Card{lo}, dockers...), eth), "192.0.2.7 (172.17.0.1) (172.18.0.1) (172.19.0.1) (172.20.0.1) (172.21.0.1) (172.22.0.1) (172.23.0.1) (172.24.0.1) (172.25.0.1)"},
		"no default route":     {[]Card{dockers[0], {Name: "eth1", Addrs: addrs("198.51.100.1")}}, "198.51.100.1 (172.17.0.1)"},
		"a bridge as card":     {[]Card{{Name: "eth1", Addrs: addrs("198.51.100.1")}, {Name: "br-lan", Gateway: true, Addrs: addrs("192.0.2.1")}}, "192.0.2.1 198.51.100.1"},
		"a bridge of any name": {[]Card{{Name: "pods0", Island: true, Addrs: addrs("10.88.0.1")}, {Name: "eth1", Addrs: addrs("198.51.100.1")}}, "198.51.100.1 (10.88.0.1)"},
		"two default ways":     {[]Card{{Name: "wlan0", Gateway: true, Metric: 600, Addrs: addrs("192.0.2.9")}, {Name: "eth0", Gateway: true, Metric: 100, Addrs: addrs("192.0.2.8")}}, "192.0.2.8 192.0.2.9"},
		"both families":        {[]Card{{Name: "eth0", Gateway: true, Addrs: addrs("2001:db8::1 192.0.2.7")}}, "192.0.2.7 2001:db8::1"},
		"IPv6 only":            {[]Card{lo, dockers[0], {Name: "eth0", Gateway: true, Addrs: addrs("fe80::1 2001:db8::1")}}, "2001:db8::1 (172.17.0.1)"},
		"a temporary one":      {[]Card{{Name: "eth0", Addrs: addrs("2001:db8::abcd 2001:db8::1"), Passing: addrs("2001:db8::abcd")}}, "2001:db8::1 2001:db8::abcd"},
		"no DHCP":              {[]Card{lo, dockers[0], {Name: "eth0", Addrs: addrs("169.254.7.1 fe80::1")}}, "169.254.7.1 (172.17.0.1)"},
		"no DHCP, and a VPN":   {[]Card{{Name: "eth0", Gateway: true, Addrs: addrs("169.254.7.1")}, {Name: "wg0", Addrs: addrs("10.0.0.1")}}, "10.0.0.1 169.254.7.1"},
		"a lease at last":      {[]Card{{Name: "eth0", Addrs: addrs("169.254.7.1 192.0.2.7")}}, "192.0.2.7"},
		"link-local, inside":   {[]Card{{Name: "lo", Addrs: addrs("127.0.0.1 169.254.20.10")}, {Name: "veth1", Addrs: addrs("169.254.9.9")}}, ""},
		"IPv6 link-local only": {[]Card{{Name: "eth0", Addrs: addrs("fe80::1")}}, ""},
		"as old as they are":   {[]Card{{Name: "eth1", Addrs: addrs("192.0.2.2 192.0.2.1")}, {Name: "eth0", Addrs: addrs("192.0.2.0")}}, "192.0.2.2 192.0.2.1 192.0.2.0"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, a := range Order(c.cards) {
				if a.Inner {
					got = append(got, "("+a.String()+")")
				} else {
					got = append(got, a.String())
				}
			}
			if text := strings.Join(got, " "); text != c.want {
				t.Errorf("%s, want %s", text, c.want)
			}
		})
	}
}

func TestReadingProc(t *testing.T) {
	const routes4 = `Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT
wlan0	00000000	010200C0	0003	0	0	600	00000000	0	0	0
eth0	00000000	010200C0	0003	0	0	100	00000000	0	0	0
docker0	000011AC	00000000	0001	0	0	0	0000FFFF	0	0	0
tun0	00000000	00000000	0001	0	0	0	00000080	0	0	0
`
	const routes6 = `fd000000000000000000000000000000 40 00000000000000000000000000000000 00 00000000000000000000000000000000 00000100 00000001 00000000 00000001     eth0
00000000000000000000000000000000 00 00000000000000000000000000000000 00 fe800000000000000000000000000001 00000400 00000001 00000000 00000003     eth1
00000000000000000000000000000000 00 00000000000000000000000000000000 00 00000000000000000000000000000000 ffffffff 00000001 00000000 00200200       lo
`
	if got, want := gateways(routes4, routes6), map[string]int{"wlan0": 600, "eth0": 100, "eth1": 1024}; !reflect.DeepEqual(got, want) {
		t.Errorf("default routes %v, want %v", got, want)
	}
	const flags = `20010db8000000000000000000000001 02 40 00 80     eth0
20010db800000000000000000000abcd 02 40 00 01     eth0
20010db8000000000000000000000002 02 40 00 20     eth0
`
	if got, want := passing(flags), addrs("2001:db8::abcd 2001:db8::2"); !slices.Equal(got, want) {
		t.Errorf("passing addresses %v, want %v", got, want)
	}
}

func TestIslands(t *testing.T) {
	got := islands([]link{
		{index: 1}, {index: 2}, {index: 3, kind: "bridge"}, {index: 4, master: 3, kind: "veth"},
		{index: 5, kind: "bridge"}, {index: 6, master: 5}, {index: 7, master: 5, kind: "tun"}, {index: 8, kind: "bridge"},
	})
	if want := map[int]bool{3: true, 8: true}; !reflect.DeepEqual(got, want) {
		t.Errorf("islands are %v, want %v", got, want)
	}
}

// TestLinks compares what the kernel says with what the standard library reads.
func TestLinks(t *testing.T) {
	all, err := links()
	if err != nil {
		t.Fatal(err)
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range interfaces {
		if i.Name != "lo" {
			continue
		}
		if !slices.ContainsFunc(all, func(l link) bool { return l == link{index: i.Index} }) {
			t.Errorf("%v has no %s with index %d", all, i.Name, i.Index)
		}
		return
	}
	t.Error("there is no loopback interface")
}
