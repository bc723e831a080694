package lan

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/float"
)

// sharedBits is the size of the network that the nodes of one testnet are in.
const sharedBits = 16

// sharedWire is where all nodes of a host hear each other.
var sharedWire = net.UDPAddrFromAddrPort(netip.MustParseAddrPort("127.255.255.255:6472"))

// loopback is the wire of nodes that share a host. It carries ARP in UDP broadcasts, so a testnet plays by the rules of a LAN.
// Every loopback address is the host's already, so holding one only means that this node listens on it.
type loopback struct {
	card    float.Card
	own     net.HardwareAddr
	hear    func(float.Packet)
	conn    net.PacketConn
	err     error // why there is none
	reading sync.WaitGroup
}

func newLoopback(node netip.Addr, hear func(float.Packet)) wire {
	own := append(net.HardwareAddr{2, 0}, node.AsSlice()[:net.IPv4len]...)
	return &loopback{own: own, hear: hear, card: float.Card{
		Index: 1, MAC: network.MAC(own.String()), Subnets: []netip.Prefix{netip.PrefixFrom(node, sharedBits)},
	}}
}

func (l *loopback) cards() ([]float.Card, error) {
	if own := l.card.Subnets[0].Addr(); !own.Is4() || !own.IsLoopback() {
		return nil, nil
	}
	return []float.Card{l.card}, nil
}

func (*loopback) macs() ([]network.MAC, error) { return nil, nil }

func (*loopback) watch(context.Context, func()) {}

func (l *loopback) tune(_ []float.Card, floats []network.Float) {
	if len(floats) == 0 || l.conn != nil {
		return
	}
	shared := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) })
	}}
	if l.conn, l.err = shared.ListenPacket(context.Background(), "udp4", sharedWire.String()); l.err != nil {
		return
	}
	l.reading.Go(func() {
		payload := make([]byte, packetMax)
		for {
			n, _, err := l.conn.ReadFrom(payload)
			if err != nil {
				return
			}
			if p, ok := readARP(payload[:n], nil); ok {
				p.Card = l.card.Index
				l.hear(p)
			}
		}
	})
}

func (l *loopback) do(act float.Action) error {
	if act.Verb != float.Probe && act.Verb != float.Announce {
		return nil
	}
	if l.conn == nil {
		return fmt.Errorf("reach the other nodes of this host: %w", l.err)
	}
	payload, _, err := writeARP(l.own, act.Address, act.Verb == float.Probe)
	if err == nil {
		_, err = l.conn.WriteTo(payload, sharedWire)
	}
	return err
}

func (l *loopback) close() {
	if l.conn != nil {
		_ = l.conn.Close()
	}
	l.reading.Wait()
}
