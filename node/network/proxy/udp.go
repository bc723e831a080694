package proxy

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/datagram"
	"holon/runtime/share"
)

const (
	flowLook  = time.Second      // between two looks whether a flow still has its pod
	flowIdle  = 30 * time.Second // without a datagram ends a flow, as in the kernel's table
	flowQueue = 64               // datagrams that wait for a pod to be found; what comes then is lost, as UDP may be

	flowsMax        = 8192    // at once through one proxy; each needs a descriptor
	flowsPerPortMax = 2048    // of them through one port
	queuedMax       = 4 << 20 // bytes that wait in the queues of one port, beyond one small datagram of each flow
	smallDatagram   = 2 << 10
)

// Packets is a socket for UDP. The control message that came with a datagram says where its answers have to come from.
type Packets interface {
	ReadMsgUDPAddrPort(b, oob []byte) (n, oobn, flags int, client netip.AddrPort, err error)
	WriteMsgUDPAddrPort(b, oob []byte, client netip.AddrPort) (n, oobn int, err error)
	Close() error
}

// socket is where datagrams for a Service come in.
type socket struct {
	Packets
	target aim
	turn   atomic.Uint32
	flows  sync.Map // by caller, *flow
	queued atomic.Int64
}

// caller is a client, and by which address of this host it called: the answer has to come from there.
type caller struct {
	client netip.AddrPort
	called string // the kernel's own words
}

// flow is what one client says to one pod.
type flow struct {
	asks chan []byte
	share.Clock

	mu   sync.Mutex
	over bool // nothing is queued any more
}

// queue drops a datagram for which there is no room.
func (f *flow) queue(s *socket, b []byte) {
	f.Touch()
	f.mu.Lock()
	defer f.mu.Unlock()
	roomy := s.queued.Load() < queuedMax || len(f.asks) == 0 && len(b) <= smallDatagram
	if roomy && !f.over && len(f.asks) < cap(f.asks) {
		s.queued.Add(int64(len(b)))
		f.asks <- slices.Clone(b)
	}
}

func (f *flow) end(s *socket) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.over = true; len(f.asks) > 0; {
		s.queued.Add(-int64(len(<-f.asks)))
	}
}

func (s *socket) lead(to target) { s.target.set(to) }

func (p *Proxy) listenUDP(sockets Sockets, at netip.AddrPort, to target) (door, error) {
	packets, err := sockets.ListenUDP(at)
	if err != nil {
		return nil, err
	}
	if at.Addr().IsUnspecified() {
		if err := tellCalled(packets); err != nil {
			_ = packets.Close()
			return nil, err
		}
	}
	return p.serveUDP(packets, to), nil
}

func (p *Proxy) serveUDP(packets Packets, to target) door {
	s := &socket{Packets: packets}
	s.turn.Store(rand.Uint32())
	s.target.set(to)
	p.open.Go(func() { p.hear(s) })
	return s
}

// tellCalled has the kernel say to which address a datagram was sent.
func tellCalled(c *net.UDPConn) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1) })
	if err == nil {
		err = failed
	}
	return err
}

// hear gives each datagram to the flow of its client until the socket is closed.
func (p *Proxy) hear(s *socket) {
	ctx, end := context.WithCancel(p.ctx)
	defer end()
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	var called [64]byte
	b := make([]byte, datagram.Max)
	for {
		n, k, _, from, err := s.ReadMsgUDPAddrPort(b, called[:])
		if err != nil {
			if ctx.Err() != nil || closed(err) {
				return
			}
			continue // a client that does not want its answer any more
		}
		if s.target.Load().admits(from.Addr()) {
			p.flowOf(ctx, s, caller{from, string(called[:k])}).queue(s, b[:n])
		}
	}
}

// flowOf finds the flow of a client or begins one. There is always room: resolvers send each question from a new port, and
// the client of an idle flow that is dropped only gets another.
func (p *Proxy) flowOf(ctx context.Context, s *socket, by caller) *flow {
	if f, known := s.flows.Load(by); known {
		return f.(*flow)
	}
	f := &flow{asks: make(chan []byte, flowQueue)}
	f.Touch()
	ctx, cancel := context.WithCancel(ctx)
	end := func() { s.flows.CompareAndDelete(by, f); cancel() }
	s.flows.Store(by, f)
	leave, _ := p.flows.Take(s.target.Load().servicePort(), by.client.Addr().Unmap(), share.Guest{Idle: f.Idle, Evict: end})
	p.open.Go(func() {
		defer func() { end(); leave(); f.end(s) }()
		p.follow(ctx, s, by, f)
	})
	return f
}

// follow connects a client with a pod until neither has said anything for a while.
func (p *Proxy) follow(ctx context.Context, s *socket, by caller, f *flow) {
	to := s.target.Load()
	pod, at, err := p.first(ctx, to.service, to.port, network.Asker{Client: by.client.Addr().Unmap(), NodePort: to.nodePort, Turn: s.turn.Add(1)})
	if err != nil {
		p.log.Debug("no pod answers", "service", to.service.Name, "error", err)
		return
	}
	var answers sync.WaitGroup
	defer answers.Wait()
	defer pod.Close()
	defer context.AfterFunc(ctx, func() { _ = pod.Close() })() // a write to a stream may wait
	over := make(chan struct{})
	answers.Go(func() {
		defer close(over)
		from := answerFrom(by.called)
		for datagram.Receive(pod, func(b []byte) error {
			f.Touch()
			_, _, err := s.WriteMsgUDPAddrPort(b, from, by.client)
			return err
		}) == nil {
			continue
		}
	})
	look := time.NewTicker(flowLook)
	defer look.Stop()
	for {
		select {
		case b := <-f.asks:
			s.queued.Add(-int64(len(b)))
			if _, err := pod.Write(b); err != nil {
				return
			}
		case <-look.C:
			if f.Idle() > flowIdle || !serves(s.target.Load().service, &at) { // nobody hears of that otherwise, if a client only talks
				return
			}
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}

// answerFrom makes of what the kernel said of a datagram what it wants to hear with the answer: the address, and no
// interface, as the way back may be another one.
func answerFrom(called string) []byte {
	if called == "" {
		return nil
	}
	messages, err := syscall.ParseSocketControlMessage([]byte(called))
	if err != nil || len(messages) == 0 || len(messages[0].Data) < unix.SizeofInet6Pktinfo {
		return nil
	}
	var info unix.Inet6Pktinfo
	copy(info.Addr[:], messages[0].Data)
	return unix.PktInfo6(&info)
}
