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
)

const (
	flowLook  = time.Second      // between two looks whether a flow still has its pod
	flowIdle  = 30 * time.Second // without a datagram ends a flow, as in the kernel's table
	flowQueue = 64               // datagrams that wait for a pod to be found; what comes then is lost, as UDP may be
)

// socket is where datagrams for a Service come in.
type socket struct {
	*net.UDPConn
	target aim
	turn   atomic.Uint32
	flows  sync.Map // by caller, *flow
	count  atomic.Int64
}

// caller is a client, and by which address of this host it called: the answer has to come from there.
type caller struct {
	client netip.AddrPort
	called string // the kernel's own words
}

// flow is what one client says to one pod.
type flow struct{ asks chan []byte }

func (s *socket) lead(to target) { s.target.set(to) }

func (p *Proxy) listenUDP(sockets Sockets, at netip.AddrPort, to target) (door, error) {
	packets, err := sockets.ListenUDP(at)
	if err != nil {
		return nil, err
	}
	s := &socket{UDPConn: packets}
	if at.Addr().IsUnspecified() {
		if err := tellCalled(s.UDPConn); err != nil {
			_ = s.Close()
			return nil, err
		}
	}
	s.turn.Store(rand.Uint32())
	s.target.set(to)
	p.open.Go(func() { p.hear(s) })
	return s, nil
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
		f := p.flowOf(ctx, s, caller{from, string(called[:k])})
		if f == nil {
			continue
		}
		select {
		case f.asks <- append([]byte(nil), b[:n]...):
		default:
		}
	}
}

// flowOf finds the flow of a client or begins one; nil: there are too many.
func (p *Proxy) flowOf(ctx context.Context, s *socket, by caller) *flow {
	if f, known := s.flows.Load(by); known {
		return f.(*flow)
	}
	if all, here := p.conns.Add(1), s.count.Add(1); all > connsMax || here > connsPerPortMax {
		p.conns.Add(-1)
		s.count.Add(-1)
		p.log.Debug("too many clients by UDP: one is not heard", "service", s.target.Load().service.Name)
		return nil
	}
	f := &flow{asks: make(chan []byte, flowQueue)}
	s.flows.Store(by, f)
	p.open.Go(func() {
		defer func() { s.flows.Delete(by); p.conns.Add(-1); s.count.Add(-1) }()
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
	var heard atomic.Bool // since the last look
	over := make(chan struct{})
	answers.Go(func() {
		defer close(over)
		from := answerFrom(by.called)
		for datagram.Receive(pod, func(b []byte) error {
			heard.Store(true)
			_, _, err := s.WriteMsgUDPAddrPort(b, from, by.client)
			return err
		}) == nil {
			continue
		}
	})
	look := time.NewTicker(flowLook)
	defer look.Stop()
	last := time.Now()
	for {
		select {
		case b := <-f.asks:
			heard.Store(true)
			if _, err := pod.Write(b); err != nil {
				return
			}
		case <-look.C:
			if heard.Swap(false) {
				last = time.Now()
			}
			if time.Since(last) > flowIdle || !s.target.Load().has(&at) {
				return
			}
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}

// has reports whether a pod still serves: nobody hears of it otherwise, if a client only talks.
func (t *target) has(pod *network.Target) bool {
	return slices.ContainsFunc(t.service.Endpoints, func(e network.Endpoint) bool {
		return e.Pod == pod.Pod && e.Address == pod.Addr() && (e.Ready || e.Ending)
	})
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
