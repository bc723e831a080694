package wireguard

import (
	"net"
	"net/netip"
	"slices"

	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"holon/node/network"
)

// silentMax is after how many beats without a byte a peer counts as unheard.
const silentMax = 3

// A quiet link gets one beat after quietAsk silent ones. WireGuard answers that by itself within 10 s, so the two ends take turns,
// and a NAT sees a packet from either side at least every 30 s. If no answer has come by quietInsist, every beat is sent.
const quietAsk, quietInsist, quietSilentMax = 4, 8, 12

// links decide what a device is told about its peers. They only compute.
type links map[wgtypes.Key]*link

type link struct {
	network.Peer
	bytes  int64 // received, at the last beat
	silent int   // beats since that has grown
}

func (l *link) heard() bool { return l.bytes > 0 && l.silent < l.silentMax() }

func (l *link) silentMax() int {
	if l.Quiet {
		return quietSilentMax
	}
	return silentMax
}

// wantsBeat reports whether the peer is sent one now.
func (l *link) wantsBeat() bool {
	return !l.Quiet || l.bytes == 0 || l.silent == quietAsk || l.silent >= quietInsist
}

// follow takes over who the peers are, and returns what the device has to be told.
func (ls links) follow(peers []network.Peer) (changes []wgtypes.PeerConfig) {
	for key, l := range ls {
		if !slices.ContainsFunc(peers, func(p network.Peer) bool { return p.Keys == l.Keys && p.Subnet == l.Subnet }) {
			delete(ls, key)
			changes = append(changes, wgtypes.PeerConfig{PublicKey: key, Remove: true})
		}
	}
	for _, p := range peers {
		l := ls[p.Keys.WireGuard]
		if l == nil {
			l = &link{}
			ls[p.Keys.WireGuard] = l
		}
		if l.Peer == p {
			continue
		}
		moved, back := l.Endpoint() != p.Endpoint(), p.Live && !l.Live
		if l.Quiet && !p.Quiet && l.heard() {
			l.silent = min(l.silent, 1) // its silence was agreed on
		}
		switch l.Peer = p; {
		case (moved || back) && (l.bytes == 0 || l.silent > 0):
			l.silent = 0
			changes = append(changes, l.reset()...)
		case moved:
			changes = append(changes, l.located())
		default: // the device knows better where it is, from its packets
			changes = append(changes, wgtypes.PeerConfig{PublicKey: p.Keys.WireGuard})
		}
	}
	return ls.withRoutes(changes)
}

// beat takes over what each peer has sent by now, and returns what the device has to be told.
func (ls links) beat(received map[wgtypes.Key]int64) (changes []wgtypes.PeerConfig) {
	for key, l := range ls {
		if received[key] > l.bytes {
			l.bytes, l.silent = received[key], 0
		} else if l.silent++; l.silent%l.silentMax() == 0 {
			changes = append(changes, l.reset()...)
		}
	}
	return ls.withRoutes(changes)
}

// reset has the device forget a peer and meet it again, at once. WireGuard takes a handshake for a replay if its time is
// before that of the last one, so it would not answer a host that has booted with its clock in the past.
func (l *link) reset() []wgtypes.PeerConfig {
	l.bytes = 0
	return []wgtypes.PeerConfig{{PublicKey: l.Keys.WireGuard, Remove: true}, l.located()}
}

func (l *link) located() wgtypes.PeerConfig {
	p := wgtypes.PeerConfig{PublicKey: l.Keys.WireGuard}
	if l.Address.IsValid() {
		p.Endpoint = net.UDPAddrFromAddrPort(l.Endpoint())
	}
	return p
}

// withRoutes adds to changes, if there are any, which peer has which addresses; giving one to a peer takes it from any other.
// The address for beats is never relayed: they find out when the direct way works again.
func (ls links) withRoutes(changes []wgtypes.PeerConfig) []wgtypes.PeerConfig {
	if len(changes) == 0 {
		return nil
	}
	give := func(to wgtypes.Key, a netip.Addr, bits int) {
		allowed := net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(bits, a.BitLen())}
		changes = append(changes, wgtypes.PeerConfig{PublicKey: to, AllowedIPs: []net.IPNet{allowed}})
	}
	for key, l := range ls {
		give(key, beatAddress(l.Subnet), 32)
		give(ls.nextHop(l).Keys.WireGuard, l.Subnet.Addr(), l.Subnet.Bits())
	}
	return changes
}

func (ls links) nextHop(to *link) *link {
	if to.Via == "" {
		return to
	}
	for _, l := range ls {
		if l.Node == to.Via {
			return l
		}
	}
	return to
}

// beatAddress is one that no pod has.
func beatAddress(subnet netip.Prefix) netip.Addr { return subnet.Addr() }
