package lan

import (
	"net"
	"net/netip"
	"testing"

	"holon/node/network"
	"holon/node/network/float"
)

func FuzzPackets(f *testing.F) {
	card := net.HardwareAddr{2, 0, 0, 0, 0, 7}
	for _, a := range []netip.Addr{netip.MustParseAddr("192.0.2.240"), netip.MustParseAddr("fd00::240")} {
		for _, probe := range []bool{false, true} {
			payload, _, err := protocolOf(a).write(card, a, probe)
			want := float.Packet{From: network.MAC(card.String()), Address: a, Probe: probe}
			if have, ok := protocolOf(a).read(payload, card); err != nil || !ok || have != want {
				f.Fatalf("%+v is read as %+v: %v", want, have, err)
			}
			f.Add(payload)
		}
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		for _, p := range []*protocol{overARP, overNDP} {
			if read, ok := p.read(payload, card); ok && !read.Address.IsValid() {
				t.Fatalf("%x is about no address", payload)
			}
		}
	})
}
