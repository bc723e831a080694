package lan

import (
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// askedWithin is how long ago, in milliseconds, a client may have spoken whose connection holds up a handover.
const askedWithin = 2000

// busyAddresses are those of this host at which a TCP client waits for an answer. Idle connections do not count: they may
// stay for hours, and new ones wait meanwhile. If the kernel does not tell, none is busy.
func busyAddresses() map[netip.Addr]bool {
	busy := map[netip.Addr]bool{}
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		sockets, _ := netlink.SocketDiagTCPInfo(family)
		for _, s := range sockets {
			if a, ok := netip.AddrFromSlice(s.InetDiagMsg.ID.Source); ok && waits(s.InetDiagMsg.State, s.TCPInfo) {
				busy[a.Unmap()] = true
			}
		}
	}
	return busy
}

func waits(state uint8, is *netlink.TCPInfo) bool {
	if state == netlink.TCP_SYN_RECV {
		return true
	}
	if is == nil || state == netlink.TCP_LISTEN || state == netlink.TCP_FIN_WAIT2 || is.Last_data_recv > askedWithin {
		return false
	}
	return is.Last_data_recv <= is.Last_data_sent || is.Unacked > 0 || is.Last_data_sent < uint32(lookPause.Milliseconds())
}
