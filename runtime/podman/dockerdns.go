//go:build remote

package podman

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// dockerDNS is where containers of Docker find their name server. Configurations of nginx and HAProxy have it written in.
var dockerDNS = netip.MustParseAddr("127.0.0.11")

// redirectDockerDNS sends what a pod asks there to another server. It takes a route and a rule in the pod's own network, which
// last as long as that does and need no process.
func redirectDockerDNS(pid int, podIP, server string) (err error) {
	to, err := netip.ParseAddr(server)
	if err != nil || !to.Is4() {
		return fmt.Errorf("%q is not an IPv4 address", server)
	}
	outside := within(pid, func() {
		if err = askFrom(podIP); err == nil {
			err = translateDockerDNS(to)
		}
	})
	return errors.Join(outside, err)
}

// askFrom makes the pod's address the source of such questions. With 127.0.0.1 they could leave the pod only by route_localnet,
// which also lets its neighbours in to what listens on localhost.
func askFrom(podIP string) error {
	const loopback = 1 // its index in every network namespace
	return netlink.RouteReplace(&netlink.Route{
		LinkIndex: loopback, Dst: netlink.NewIPNet(dockerDNS.AsSlice()), Src: net.ParseIP(podIP),
		Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST,
	})
}

func translateDockerDNS(to netip.Addr) error {
	const destination, destinationPort = 16, 2 // offsets in the headers of IPv4, and of TCP and UDP
	var conn nftables.Conn
	table := conn.AddTable(&nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-dns"})
	chain := conn.AddChain(&nftables.Chain{
		Table: table, Name: "output", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookOutput, Priority: nftables.ChainPriorityNATDest,
	})
	conn.FlushChain(chain)
	for _, protocol := range []byte{unix.IPPROTO_UDP, unix.IPPROTO_TCP} {
		conn.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: []expr.Any{
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: destination, Len: 4},
			&expr.Cmp{Register: 1, Data: dockerDNS.AsSlice()},
			&expr.Meta{Register: 1, Key: expr.MetaKeyL4PROTO},
			&expr.Cmp{Register: 1, Data: []byte{protocol}},
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: destinationPort, Len: 2},
			&expr.Cmp{Register: 1, Data: binaryutil.BigEndian.PutUint16(53)},
			&expr.Immediate{Register: 1, Data: to.AsSlice()},
			&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1},
		}})
	}
	return conn.Flush()
}
