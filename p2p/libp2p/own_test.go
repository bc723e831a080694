package libp2p

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	ma "github.com/multiformats/go-multiaddr"

	"holon/p2p/hostaddr"
)

func multiaddrs(texts ...string) (out []ma.Multiaddr) {
	for _, s := range texts {
		out = append(out, ma.StringCast(s))
	}
	return out
}

// TestReachableOfManyBridges has the address that others reach among those that are told,
// also where the text of every bridge's address sorts before it.
func TestReachableOfManyBridges(t *testing.T) {
	host := []hostaddr.Address{{Addr: netip.MustParseAddr("192.0.2.7")}, {Addr: netip.MustParseAddr("2001:db8::7")}}
	for i := range 40 {
		host = append(host, hostaddr.Address{Addr: netip.AddrFrom4([4]byte{172, byte(17 + i), 0, 1}), Inner: true})
	}
	listen := multiaddrs("/ip6/::/udp/4001/quic-v1", "/ip4/0.0.0.0/udp/4001/quic-v1", "/ip4/0.0.0.0/tcp/4001", "/ip6/::/tcp/4001")
	got := reachable(listen, host)
	if len(got) != recordAddrsMax {
		t.Errorf("%d addresses, want %d", len(got), recordAddrsMax)
	}
	want := []string{"/ip4/192.0.2.7/tcp/4001", "/ip4/192.0.2.7/udp/4001/quic-v1", "/ip6/2001:db8::7/tcp/4001", "/ip6/2001:db8::7/udp/4001/quic-v1", "/ip4/172.17.0.1/tcp/4001"}
	if !slices.Equal(got[:len(want)], want) {
		t.Errorf("%v, want %v first", got, want)
	}
	if text := fmt.Sprint(announcement{addrs: parseAddrs(got)}.text()); !slices.Contains(announcement{addrs: parseAddrs(got)}.text(), lanAddr+want[0]) {
		t.Errorf("the LAN is told %s, without %s", text, want[0])
	}
}

func TestReachable(t *testing.T) {
	eth := []hostaddr.Address{{Addr: netip.MustParseAddr("192.0.2.7")}}
	for name, c := range map[string]struct {
		listen []ma.Multiaddr
		host   []hostaddr.Address
		want   []string
	}{
		"one of the host's":  {multiaddrs("/ip4/192.0.2.7/tcp/1"), eth, []string{"/ip4/192.0.2.7/tcp/1"}},
		"loopback by choice": {multiaddrs("/ip4/127.77.1.1/tcp/1"), eth, []string{"/ip4/127.77.1.1/tcp/1"}},
		"no address":         {multiaddrs("/ip4/0.0.0.0/tcp/1", "/ip6/::/tcp/1"), nil, []string{"/ip4/127.0.0.1/tcp/1", "/ip6/::1/tcp/1"}},
		"not loopback":       {multiaddrs("/ip4/0.0.0.0/tcp/1", "/ip4/127.0.0.1/tcp/2"), eth, []string{"/ip4/192.0.2.7/tcp/1"}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := reachable(c.listen, c.host); !slices.Equal(got, c.want) {
				t.Errorf("%v, want %v", got, c.want)
			}
		})
	}
}

// TestDefaultListen has a node listen on both families, with one port for each protocol.
func TestDefaultListen(t *testing.T) {
	inOwnNamespace(t, func() {
		f := start(t, func(c *Config) { c.Listen = nil })
		ports := map[string]map[string]bool{}
		for _, a := range mesh(f).end.sockets() {
			for _, protocol := range []int{ma.P_TCP, ma.P_UDP} {
				if port, err := a.ValueForProtocol(protocol); err == nil {
					name := ma.ProtocolWithCode(protocol).Name
					if ports[name] == nil {
						ports[name] = map[string]bool{}
					}
					ports[name][port] = true
				}
			}
		}
		if all := len(mesh(f).end.sockets()); all != len(DefaultListen) {
			t.Errorf("%d listeners, want %d", all, len(DefaultListen))
		}
		if len(ports["tcp"]) != 1 || len(ports["udp"]) != 1 {
			t.Errorf("the ports are %v, want one for each protocol", ports)
		}
	})
}
