// Package source connects to a pod so that it sees the address of the client, and not that of its node.
//
// The socket has the host's own address in the range of Services, and conntrack translates that one connection: see
// route.Disguise. A transparent socket would need a policy route, and would never get the replies to a client on the
// pod's own bridge. Firewalls and the table of NetworkPolicies see a connection from the host to its pod, as they do without this.
package source

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/listen"
	"holon/node/network/nft"
	"holon/node/network/route"
)

// TCP needs its port before it connects. The kernel's choice would take that port from all other programs for a minute
// after each connection, so a busy Service could use up the host's. These are mostly above the ports that Linux gives to clients.
const (
	firstPort    = 61000
	crowdedPort  = 49152 // the first one, once several tries have hit open connections
	crowdedAfter = 4
	triesMax     = 40
)

// checkEvery is how often a flow that sends looks whether conntrack still has it. The kernel forgets it after 30 s of silence.
const checkEvery = 2 * time.Second

// Dial connects to a pod for a client of this node. Where the address to.As can never be kept, the pod sees the node's.
// Any other failure fails the connection: a server may trust the node's address, or ban it, so it must not stand in by chance.
//
// The zero place keeps no address.
func Dial(ctx context.Context, place *network.Place, to network.Target) (net.Conn, error) {
	return dial(ctx, place, to, false)
}

// DialForPeer is Dial for a client of another node. That node may only name a pod of the pod network that is not on this one.
func DialForPeer(ctx context.Context, place *network.Place, to network.Target) (net.Conn, error) {
	if !place.PodSources || !place.Pods.Contains(to.As) {
		to.As = netip.Addr{}
	}
	return dial(ctx, place, to, true)
}

func dial(ctx context.Context, place *network.Place, to network.Target, forPeer bool) (net.Conn, error) {
	keep, err := possible(place, &to, forPeer)
	if err != nil {
		return nil, err
	}
	if !keep {
		return (&net.Dialer{}).DialContext(ctx, to.Network(), to.String())
	}
	d := route.Disguise{From: netip.AddrPortFrom(place.Door(), 0), To: to.AddrPort, As: to.As, UDP: to.UDP}
	if to.UDP {
		return dialUDP(ctx, d)
	}
	return dialTCP(ctx, d)
}

// possible reports whether the pod's replies to the client's address would pass this host's conntrack.
func possible(place *network.Place, to *network.Target, forPeer bool) (bool, error) {
	client, pod := to.As, to.Addr()
	switch {
	case !place.Local.IsValid(), to.Pod == "", !client.Is4(), !pod.Is4(), client.IsUnspecified():
		return false, nil
	case place.Local.Contains(client): // a program of the host
		return false, nil
	case client == pod, client.IsLoopback() != pod.IsLoopback(): // the pod would drop the packets, or could not answer
		return false, nil
	}
	toPod, err := route.WayTo(pod)
	if err != nil {
		return false, err
	}
	toClient, err := route.WayTo(client)
	switch {
	case forPeer && toClient.Own:
		return false, nil
	case toPod.Own: // it has the host's network, and needs a route for its replies
		return err == nil, nil
	}
	device, err := toPod.DeviceName()
	if err != nil || !nft.IsPodBridge(device) {
		return false, err
	}
	return toClient.Device != toPod.Device || !forPeer && SeesBridges(), nil
}

// SeesBridges reports whether conntrack sees what pods send to their neighbours.
func SeesBridges() bool {
	value, err := os.ReadFile("/proc/sys/net/bridge/bridge-nf-call-iptables")
	return err == nil && strings.TrimSpace(string(value)) != "0"
}

// marked makes a socket ignore what the table of doors has not seen. After a flush of the ruleset its packets leave
// untranslated for a moment, and the RSTs with which the pod answers them must not end the connection.
var marked = listen.Marked(nft.DoorMark).Control

func dialTCP(ctx context.Context, d route.Disguise) (c net.Conn, err error) {
	for try := range triesMax {
		first := firstPort
		if try >= crowdedAfter {
			first = crowdedPort
		}
		d.From = netip.AddrPortFrom(d.From.Addr(), uint16(first+rand.IntN(math.MaxUint16+1-first)))
		if err = d.Begin(); errors.Is(err, route.ErrInUse) {
			continue
		} else if err != nil {
			break
		}
		dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(d.From), Control: sharePort}
		if c, err = dialer.DialContext(ctx, "tcp4", d.To.String()); err == nil {
			return c, nil
		}
		if !errors.Is(err, unix.ECONNREFUSED) { // the RST has ended the entry, so the ports may be another connection's by now
			d.End()
		}
		if !errors.Is(err, unix.EADDRINUSE) && !errors.Is(err, unix.EADDRNOTAVAIL) {
			return nil, err
		}
	}
	return nil, fmt.Errorf("keep the client's address: %w", err)
}

// sharePort lets connections to different pods have the same port.
func sharePort(protocol, address string, c syscall.RawConn) (err error) {
	failed := c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) })
	return errors.Join(failed, err, marked(protocol, address, c))
}

func dialUDP(ctx context.Context, d route.Disguise) (net.Conn, error) {
	dialer := net.Dialer{LocalAddr: net.UDPAddrFromAddrPort(d.From), Control: marked}
	c, err := dialer.DialContext(ctx, "udp4", d.To.String())
	if err != nil {
		return nil, err
	}
	d.From = c.LocalAddr().(*net.UDPAddr).AddrPort()
	return &flow{UDPConn: c.(*net.UDPConn), disguise: d}, nil
}

// flow is a UDP socket that keeps its entry in conntrack. One goroutine writes to it.
type flow struct {
	*net.UDPConn
	disguise route.Disguise
	checked  time.Time
}

func (f *flow) Write(b []byte) (int, error) {
	if time.Since(f.checked) > checkEvery {
		if err := f.disguise.Ensure(); err != nil {
			return 0, fmt.Errorf("keep the client's address: %w", err)
		}
		f.checked = time.Now()
	}
	return f.UDPConn.Write(b)
}
