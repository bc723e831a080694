package mdns

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"

	"holon/node/internal/lib/localnames"
)

const (
	packetMax    = 9000 // RFC 6762, section 17
	writeTimeout = 100 * time.Millisecond
)

// link runs a Responder on one network card.
type link struct {
	sockets map[netip.Addr]*net.UDPConn // by group
	began   time.Time
	wake    chan struct{}
	done    chan struct{}
	running sync.WaitGroup

	mu        sync.Mutex
	subnets   []netip.Prefix
	responder localnames.Responder
}

// openLink is content with one family, because a host may have IPv6 turned off.
func openLink(card *net.Interface) (*link, error) {
	l := &link{sockets: map[netip.Addr]*net.UDPConn{}, began: time.Now(), wake: make(chan struct{}, 1), done: make(chan struct{})}
	for _, group := range groups {
		conn, err := join(group, card)
		if err == nil {
			l.sockets[group] = conn
		} else if group.Is4() {
			return nil, err
		}
	}
	for _, conn := range l.sockets {
		l.running.Go(func() { l.hear(conn) })
	}
	l.running.Go(l.tick)
	return l, nil
}

func (l *link) set(w localnames.Wish, subnets []netip.Prefix) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.subnets = subnets
	l.multicast(l.responder.Set(time.Since(l.began), w)...)
	l.nudge()
}

func (l *link) rivals() []localnames.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.responder.Rivals()
}

func (l *link) nudge() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *link) tick() {
	for {
		l.mu.Lock()
		out, again := l.responder.Tick(time.Since(l.began))
		l.multicast(out...)
		l.mu.Unlock()
		var due <-chan time.Time
		if again > 0 {
			due = time.After(again)
		}
		select {
		case <-l.done:
			return
		case <-l.wake:
		case <-due:
		}
	}
}

func (l *link) hear(conn *net.UDPConn) {
	packet := make([]byte, packetMax)
	for {
		n, from, err := conn.ReadFromUDPAddrPort(packet)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if m, wire := decode(packet[:n], from.Port()); err == nil && m != nil {
			l.answer(conn, from, m, wire)
		}
	}
}

func (l *link) answer(conn *net.UDPConn, from netip.AddrPort, m *localnames.Message, wire *dns.Msg) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.nudge()
	if !m.Direct {
		wire = nil
	} else if len(wire.Question) != 1 {
		return // no plain resolver asks that, and each answer would repeat all questions
	}
	// A forged sender must not make us send to another network.
	near := from.Addr().IsLinkLocalUnicast() || slices.ContainsFunc(l.subnets, func(p netip.Prefix) bool { return p.Contains(from.Addr()) })
	for _, reply := range l.responder.Hear(time.Since(l.began), m) {
		if !reply.Direct {
			l.multicast(reply)
		} else if near {
			send(conn, from, &reply, wire)
		}
	}
}

func (l *link) multicast(out ...localnames.Message) {
	for i := range out {
		for group, conn := range l.sockets {
			send(conn, netip.AddrPortFrom(group, port), &out[i], nil)
		}
	}
}

// send drops what it cannot send, as the network might. One family often has no address on a card.
func send(conn *net.UDPConn, to netip.AddrPort, m *localnames.Message, legacy *dns.Msg) {
	if packet, err := encode(m, legacy); err == nil && conn.SetWriteDeadline(time.Now().Add(writeTimeout)) == nil {
		_, _ = conn.WriteToUDPAddrPort(packet, to)
	}
}

func (l *link) close() {
	close(l.done)
	for _, conn := range l.sockets {
		_ = conn.Close()
	}
	l.running.Wait()
}
