package lan

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/float"
)

const packetMax = 1500

// ethernet is the wire of a real host. Its packet sockets are below the host's firewall.
type ethernet struct {
	hear    func(float.Packet)
	sockets map[socketOf]*socket
	reading sync.WaitGroup
}

type socketOf struct {
	card     int
	protocol *protocol
}

type socket struct {
	conn *packet.Conn
	own  net.HardwareAddr
	err  error // why it could not be opened
}

func newEthernet(hear func(float.Packet)) wire {
	return &ethernet{hear: hear, sockets: map[socketOf]*socket{}}
}

func (e *ethernet) tune(cards []float.Card, floats []network.Float) {
	before := e.sockets
	e.sockets = map[socketOf]*socket{}
	for _, card := range cards {
		for _, f := range floats {
			of := socketOf{card.Index, protocolOf(f.Address)}
			if e.sockets[of] != nil || !slices.ContainsFunc(card.Subnets, func(p netip.Prefix) bool { return p.Contains(f.Address) }) {
				continue
			}
			if s := before[of]; s != nil && s.err == nil && s.own.String() == string(card.MAC) {
				e.sockets[of] = s
				delete(before, of)
			} else {
				e.sockets[of] = e.open(of, card.MAC)
			}
		}
	}
	for _, s := range before {
		if s.err == nil {
			_ = s.conn.Close()
		}
	}
}

func (e *ethernet) open(of socketOf, mac network.MAC) *socket {
	own, _ := net.ParseMAC(string(mac))
	filter, _ := bpf.Assemble(of.protocol.filter) // it is constant
	conn, err := packet.Listen(&net.Interface{Index: of.card, HardwareAddr: own}, packet.Datagram, of.protocol.etherType, &packet.Config{Filter: filter})
	if err != nil {
		return &socket{err: fmt.Errorf("open a packet socket: %w", err)}
	}
	e.reading.Go(func() {
		payload := make([]byte, packetMax)
		for {
			n, from, err := conn.ReadFrom(payload)
			if errors.Is(err, unix.ENETDOWN) {
				continue // it is said once each time that the card goes down
			}
			if err != nil {
				return
			}
			if p, ok := of.protocol.read(payload[:n], from.(*packet.Addr).HardwareAddr); ok {
				p.Card = of.card
				e.hear(p)
			}
		}
	})
	return &socket{conn: conn, own: own}
}

func (e *ethernet) do(act float.Action) error {
	switch act.Verb {
	case float.Put:
		return netlink.AddrReplace(onCard(act.Address, act.Card))
	case float.Drop:
		return drop(act.Address, act.Card)
	}
	protocol := protocolOf(act.Address)
	s := e.sockets[socketOf{act.Card, protocol}]
	if s == nil {
		return net.ErrClosed
	}
	if s.err != nil {
		return s.err
	}
	payload, to, err := protocol.write(s.own, act.Address, act.Verb == float.Probe)
	if err == nil {
		_, err = s.conn.WriteTo(payload, &packet.Addr{HardwareAddr: to})
	}
	if errors.Is(err, unix.ENOBUFS) {
		return nil // a full queue has lost the packet, which is no reason to give the address up
	}
	return err
}

func (e *ethernet) close() {
	e.tune(nil, nil)
	e.reading.Wait()
}
