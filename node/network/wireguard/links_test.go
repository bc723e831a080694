package wireguard

import (
	"net/netip"
	"slices"
	"testing"

	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"holon/node/network"
)

func peer(i byte) network.Peer {
	return network.Peer{
		Node: string('0' + i), Keys: network.Keys{WireGuard: [32]byte{i}}, Live: true, Port: 1,
		Address: netip.AddrFrom4([4]byte{192, 0, 2, i}), Subnet: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 244, i, 0}), 24),
	}
}

func forgets(changes []wgtypes.PeerConfig) bool {
	return slices.ContainsFunc(changes, func(c wgtypes.PeerConfig) bool { return c.Remove })
}

// The handshakes of a host whose clock has gone back arrive, and count for nothing until the device has forgotten the last one.
func TestASilentPeerIsMetAnew(t *testing.T) {
	ls, received := links{}, map[wgtypes.Key]int64{{1}: 100}
	ls.follow([]network.Peer{peer(1)})
	for beat := range 3 * silentMax {
		changes := ls.beat(received)
		if forgets(changes) != (beat > 0 && beat%silentMax == 0) || ls[wgtypes.Key{1}].heard() != (beat < silentMax) {
			t.Fatalf("beat %d: %+v, and the device is told %v", beat, ls[wgtypes.Key{1}], changes)
		}
		if forgets(changes) {
			clear(received)
		}
	}
}

func TestAQuietLinkSendsABeatOnlyAfterASilence(t *testing.T) {
	ls, p, received := links{}, peer(1), map[wgtypes.Key]int64{{1}: 100}
	p.Quiet = true
	ls.follow([]network.Peer{p})
	l, sent := ls[wgtypes.Key{1}], ""
	for ls.beat(received); l.heard(); ls.beat(received) {
		sent += map[bool]string{false: ".", true: "x"}[l.wantsBeat()]
	}
	if sent != "....x...xxxx" {
		t.Errorf("until it gives up on a silent peer, it sends %s", sent)
	}

	received[wgtypes.Key{1}]++
	for range quietAsk + 1 {
		ls.beat(received)
	}
	p.Quiet = false
	if ls.follow([]network.Peer{p}); !l.heard() || !l.wantsBeat() {
		t.Errorf("a link that stops being quiet is %+v", l)
	}
}

func TestATunnelThatWorksIsLeftAlone(t *testing.T) {
	ls, p := links{}, peer(1)
	ls.follow([]network.Peer{p})
	ls.beat(map[wgtypes.Key]int64{{1}: 100})
	if changes := ls.follow([]network.Peer{p}); changes != nil {
		t.Errorf("nothing has changed, and the device is told %v", changes)
	}
	restart := func() (changes []wgtypes.PeerConfig) {
		for _, p.Live = range []bool{false, true} {
			changes = append(changes, ls.follow([]network.Peer{p})...)
		}
		return changes
	}
	if forgets(restart()) {
		t.Error("the restart of a peer's daemon ends its tunnel")
	}
	if ls.beat(map[wgtypes.Key]int64{{1}: 100}); !forgets(restart()) {
		t.Error("a peer that is back after a silence waits for WireGuard's own timers")
	}
}
