package libp2p

import (
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"holon/p2p"
)

// RemoteAddr is the IP address at the other end of a direct connection to a member, or zero
// if there is none. The oldest connection counts, so a further one does not change the answer.
func (m *Mesh) RemoteAddr(peer p2p.PeerID) netip.Addr {
	if r := m.remoteNamed(peer); r != nil {
		if conns := m.directConns(r.id); len(conns) > 0 {
			return remoteIP(conns[0])
		}
	}
	return netip.Addr{}
}

// isDirect says whether a connection that no member relays stands with a peer that may speak.
func (r *remote) isDirect() bool { return r.m.gate.admits(r.id) && len(r.m.directConns(r.id)) > 0 }

// directConns are the open connections to a peer that no member relays, the oldest first.
func (m *Mesh) directConns(id peer.ID) []network.Conn {
	return slices.DeleteFunc(m.end.net.ConnsToPeer(id), func(c network.Conn) bool { return c.IsClosed() || isRelayed(c) })
}

func remoteIP(c network.Conn) netip.Addr { return ipOf(c.RemoteMultiaddr()) }

func ipOf(a ma.Multiaddr) netip.Addr {
	ip, _ := manet.ToIP(a) // without one the result is zero
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}
