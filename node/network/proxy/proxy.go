// Package proxy is the data path in userspace: it listens where Services have their addresses, and
// carries each TCP connection to a pod behind the Service. It needs no privilege of its own but for
// the addresses and ports that it is to listen on, and works with any runtime.
package proxy

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/network"
	"holon/node/network/listen"
)

// Bounds.
const (
	connsMax        = 8192                   // open at once through one proxy; each needs two descriptors, and pipes while data flows
	connsPerPortMax = 2048                   // of them through one port, so that one Service leaves room for others
	triesMax        = 8                      // pods that are asked for one connection
	tryTimeout      = 700 * time.Millisecond // for a pod to answer before the next one is asked, too
	answerTimeout   = 3 * time.Second        // for a pod to answer at all
	warnEvery       = time.Minute            // of refused connections, for each port
)

// Dial connects to a port of a pod.
type Dial func(ctx context.Context, to network.Target) (net.Conn, error)

// Proxy is a network.Network. Make it with New, and Close it.
type Proxy struct {
	dial     Dial
	log      *slog.Logger
	conns    atomic.Int64
	sessions network.Sessions
	judge    atomic.Pointer[network.Judge]

	mu       sync.Mutex
	place    network.Place
	services network.Services
	doors    map[entry]door
	settled  bool // all that is wanted is there

	open sync.WaitGroup // connections and listeners
	ctx  context.Context
	stop context.CancelFunc
}

// New makes a proxy that listens nowhere yet.
func New(dial Dial, log *slog.Logger) *Proxy {
	if dial == nil {
		dial = Direct
	}
	p := &Proxy{dial: dial, log: log, doors: map[entry]door{}}
	p.ctx, p.stop = context.WithCancel(context.Background())
	return p
}

// Direct reaches pods whose addresses this host has a way to.
func Direct(ctx context.Context, to network.Target) (net.Conn, error) {
	if to.Far != "" {
		return nil, fmt.Errorf("only %s reaches %s", to.Far, to)
	}
	return (&net.Dialer{}).DialContext(ctx, to.Network(), to.String())
}

// entry is where clients of a Service come in, and door what listens there.
type (
	entry struct {
		netip.AddrPort
		udp bool
	}
	door interface {
		lead(to target)
		Close() error // who is connected by TCP stays so
	}
)

// target is where the connections of one listener go.
type target struct {
	service  *network.Service
	port     int // which of its ports
	nodePort bool
}

// aim is what a door leads to, read by many while it changes.
type aim struct{ atomic.Pointer[target] }

func (a *aim) set(to target) {
	if now := a.Load(); now == nil || *now != to { // most doors stay as they are
		changed := to
		a.Store(&changed)
	}
}

type listener struct {
	net.Listener
	target aim
	turn   atomic.Uint32
	conns  atomic.Int64
}

func (l *listener) lead(to target) { l.target.set(to) }

// Apply implements network.Network. A listener that cannot be had is tried again with each Apply.
func (p *Proxy) Apply(_ context.Context, u network.Update) ([]network.Problem, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if u.Policy != nil {
		p.judge.Store(network.NewJudge(u.Policy, u.Place))
	}
	if p.settled && p.place.Equal(u.Place) && p.services.SameDoors(&u) {
		p.services.Learn(&u)
		for _, s := range u.Services {
			p.doorsOf(p.services[[2]string{s.Namespace, s.Name}], func(at entry, to target) { p.doors[at].lead(to) })
		}
		return nil, nil
	}
	p.place = u.Place
	p.services.Learn(&u)
	wanted, problems := p.wanted(), []network.Problem(nil)
	for at, d := range p.doors {
		if wanted[at].service == nil {
			_ = d.Close()
			delete(p.doors, at)
		}
	}
	for at, to := range wanted {
		if d := p.doors[at]; d != nil {
			d.lead(to)
			continue
		}
		open := p.listen
		if at.udp {
			open = p.listenUDP
		}
		d, err := open(at.AddrPort, to, rand.Uint32()) // or all nodes would begin with the same pod
		if err == nil {
			p.doors[at] = d
		} else {
			problems = append(problems, network.Problem{Namespace: to.service.Namespace, Name: to.service.Name, Text: fmt.Sprintf("cannot listen on %s: %v", at, listen.Reason(err))})
		}
	}
	p.settled = len(problems) == 0
	slices.SortFunc(problems, func(a, b network.Problem) int {
		return slices.Compare([]string{a.Namespace, a.Name, a.Text}, []string{b.Namespace, b.Name, b.Text})
	})
	return problems, nil
}

// Judge is that of the policies that the proxy was told last.
func (p *Proxy) Judge() *network.Judge { return p.judge.Load() }

// wanted lists where there are to be listeners, and for what.
func (p *Proxy) wanted() map[entry]target {
	wanted := make(map[entry]target, len(p.doors))
	for _, s := range p.services {
		p.doorsOf(s, func(at entry, to target) { wanted[at] = to })
	}
	return wanted
}

func (p *Proxy) doorsOf(s *network.Service, each func(entry, target)) {
	for i, port := range s.Ports {
		if port.Protocol != "TCP" && port.Protocol != "UDP" {
			continue // the API warns of it
		}
		udp := port.Protocol == "UDP"
		if here := p.place.Here(s.Address); here.IsValid() {
			each(entry{netip.AddrPortFrom(here, uint16(port.Port)), udp}, target{service: s, port: i})
		}
		if port.NodePort == 0 {
			continue
		}
		for _, a := range p.place.Outside() {
			each(entry{netip.AddrPortFrom(a, uint16(port.NodePort)), udp}, target{service: s, port: i, nodePort: true})
		}
	}
}

func (p *Proxy) listen(at netip.AddrPort, to target, turn uint32) (door, error) {
	inner, err := listen.TCP(p.ctx, listen.Beside, at.String())
	if err != nil {
		return nil, err
	}
	l := &listener{Listener: inner}
	l.turn.Store(turn)
	l.target.set(to)
	p.open.Go(func() { p.accept(l) })
	return l, nil
}

func (p *Proxy) accept(l *listener) {
	var warned time.Time
	for {
		c, err := l.Accept()
		if err != nil {
			if closed(err) {
				return
			}
			pause(p.ctx, tryTimeout) // out of descriptors, most likely
			continue
		}
		client := c.(*net.TCPConn)
		if all, here := p.conns.Add(1), l.conns.Add(1); all > connsMax || here > connsPerPortMax {
			if time.Since(warned) > warnEvery {
				warned = time.Now()
				p.log.Warn("too many connections: new ones are refused; check whether the pods answer",
					"service", l.target.Load().service.Name, "open", here-1, "total", all-1)
			}
			p.done(l)
			abort(client)
			continue
		}
		p.open.Go(func() {
			defer p.done(l)
			p.carry(client, l)
		})
	}
}

func (p *Proxy) done(l *listener) {
	p.conns.Add(-1)
	l.conns.Add(-1)
}

// Drain ends all listeners and waits until who is connected has finished, or ctx ends.
func (p *Proxy) Drain(ctx context.Context) {
	p.mu.Lock()
	for at, d := range p.doors {
		_ = d.Close()
		delete(p.doors, at)
	}
	p.settled = false
	p.mu.Unlock()
	done := make(chan struct{})
	go func() { p.open.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
		p.stop()
		<-done
	}
}

// Close ends everything at once.
func (p *Proxy) Close() {
	p.stop()
	p.Drain(p.ctx)
}
