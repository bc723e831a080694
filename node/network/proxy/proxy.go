// Package proxy is the data path in userspace: it listens for the addresses of Services, and
// carries each TCP connection to a pod behind the Service. It needs no privilege of its own but for
// the addresses and ports that it is to listen on, and works with any runtime.
package proxy

import (
	"context"
	"fmt"
	"io"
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
	"holon/runtime/join"
	"holon/runtime/share"
)

// Bounds.
const (
	connsMax        = 8192                   // open at once through one proxy; each needs two descriptors, and pipes while data flows
	connsPerPortMax = 2048                   // of them through one port, so that one Service leaves room for others
	patience        = time.Second            // of idleness, after which a connection makes room for one of its own client
	triesMax        = 8                      // pods that are asked for one connection
	tryTimeout      = 700 * time.Millisecond // for a pod to answer before the next one is asked, too
	answerTimeout   = 3 * time.Second        // for a pod to answer at all
	givenUpAfter    = 10 * time.Second       // of silence from the machine of a pod that serves no more, as when its node is lost
	warnEvery       = time.Minute            // of refused connections, for each port
)

// Dial connects to a port of a pod.
type Dial func(ctx context.Context, to network.Target) (net.Conn, error)

// Proxy is a network.Network. Make it with New, and Close it.
type Proxy struct {
	// Sockets may be replaced before the first Apply. Node ports are always OnHost.
	Sockets Sockets

	dial     Dial
	log      *slog.Logger
	conns    seats
	flows    seats
	sessions network.Sessions
	judge    atomic.Pointer[network.Judge]

	podSources atomic.Bool // that of the place, for connections

	mu       sync.Mutex
	place    network.Place
	services network.Services
	doors    map[network.Entry]door
	settled  bool // all that is wanted is there
	host     Host

	floating, onNodes []network.Entry // see Public

	open sync.WaitGroup // connections and listeners
	ctx  context.Context
	stop context.CancelFunc
}

// seats are shared among the ports of Services, and the addresses of their clients.
type seats = share.Table[servicePort, netip.Addr]

// servicePort stays the same while its door is shut and opened again. A node port has a share of its own.
type servicePort struct {
	namespace, name string
	port            int32
	nodePort        bool
}

func (t *target) servicePort() servicePort {
	return servicePort{t.service.Namespace, t.service.Name, t.service.Ports[t.port].Port, t.nodePort}
}

// New makes a proxy that listens nowhere yet.
func New(dial Dial, log *slog.Logger) *Proxy {
	if dial == nil {
		dial = Direct
	}
	p := &Proxy{Sockets: OnHost{}, dial: dial, log: log, doors: map[network.Entry]door{}}
	p.conns.Max, p.conns.PerService = connsMax, connsPerPortMax
	p.flows.Max, p.flows.PerService = flowsMax, flowsPerPortMax
	p.ctx, p.stop = context.WithCancel(context.Background())
	return p
}

// Direct reaches pods whose addresses this host has a way to. They see the host's address, whatever Target.As says.
func Direct(ctx context.Context, to network.Target) (net.Conn, error) {
	if to.Far != "" {
		return nil, fmt.Errorf("only %s reaches %s", to.Far, to)
	}
	return (&net.Dialer{}).DialContext(ctx, to.Network(), to.String())
}

// Sockets opens those that clients of Service addresses reach. The proxy calls it only from Apply, Drain and Close.
type Sockets interface {
	Listen(at netip.AddrPort) (net.Listener, error)
	ListenUDP(at netip.AddrPort) (*net.UDPConn, error)
	Closed(at network.Entry)
}

// OnHost is Sockets on the addresses themselves, which have to be the host's own. They take those ports from the host.
type OnHost struct{}

// Listen implements Sockets.
func (OnHost) Listen(at netip.AddrPort) (net.Listener, error) {
	return listen.TCP(context.Background(), listen.Beside, at.String())
}

// ListenUDP implements Sockets.
func (OnHost) ListenUDP(at netip.AddrPort) (*net.UDPConn, error) {
	c, err := listen.Beside.ListenPacket(context.Background(), "udp", at.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.UDPConn), nil
}

// Closed implements Sockets.
func (OnHost) Closed(network.Entry) {}

// door is what listens at an entry.
type door interface {
	lead(to target)
	Close() error // who is connected by TCP stays so
}

// shut is a door without pods behind it. Nothing listens, so that a client is refused and not accepted for nobody.
type shut struct{ held io.Closer } // keeps a node port from other programs; nil: there is nothing to keep

func (shut) lead(target) {}

func (s shut) Close() error {
	if s.held == nil {
		return nil
	}
	return s.held.Close()
}

// target is where the connections of one listener go.
type target struct {
	service  *network.Service
	port     int  // which of its ports
	nodePort bool // or a public entry
	public   entrance
	clients  *[]netip.Prefix // the only ones that are served; nil: all are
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
}

func (l *listener) lead(to target) { l.target.set(to) }

// Apply implements network.Network. A listener that cannot be had is tried again with each Apply.
func (p *Proxy) Apply(_ context.Context, u network.Update) ([]network.Problem, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if u.Policy != nil {
		p.judge.Store(network.NewJudge(u.Policy, u.Place))
	}
	var problems []network.Problem
	lead := func(at network.Entry, to target) {
		if err := p.lead(at, to); err != nil {
			problems = append(problems, problemAt(at, to, err))
		}
	}
	same := p.settled && p.place.Equal(u.Place) && p.services.SameDoors(&u)
	p.place = u.Place
	p.podSources.Store(u.Place.PodSources)
	p.services.Learn(&u)
	if same {
		for _, s := range u.Services {
			p.doorsOf(p.services[[2]string{s.Namespace, s.Name}], lead)
		}
	} else {
		wanted := p.wanted()
		for at := range p.doors {
			if wanted[at].service == nil {
				p.closeDoor(at)
			}
		}
		for at, to := range wanted {
			lead(at, to)
		}
		p.notePublic(wanted)
	}
	p.settled = len(problems) == 0
	slices.SortFunc(problems, func(a, b network.Problem) int {
		return slices.Compare([]string{a.Namespace, a.Name, a.Text}, []string{b.Namespace, b.Name, b.Text})
	})
	return problems, nil
}

// lead makes an entry lead to a target, and opens or shuts its door if it has to.
func (p *Proxy) lead(at network.Entry, to target) error {
	if to.public != notPublic {
		return p.leadPublic(at, to)
	}
	return p.leadPlain(at, to)
}

func (p *Proxy) leadPlain(at network.Entry, to target) (err error) {
	nobody := to.service.Candidates(to.port, to.nodePort) == 0 && (!at.UDP || !to.nodePort)
	d := p.doors[at]
	_, isSteered := d.(steered)
	if _, isShut := d.(shut); d != nil && isShut == nobody && !isSteered {
		d.lead(to)
		return nil
	}
	p.closeDoor(at)
	sockets := p.Sockets
	if to.nodePort {
		sockets = OnHost{}
	}
	switch {
	case nobody && to.nodePort:
		var held io.Closer
		held, err = listen.Hold(at.AddrPort)
		d = shut{held}
	case nobody:
		d = shut{}
	case at.UDP:
		d, err = p.listenUDP(sockets, at.AddrPort, to)
	default:
		d, err = p.listen(sockets, at.AddrPort, to)
	}
	if err == nil {
		p.doors[at] = d
	}
	return err
}

func (p *Proxy) closeDoor(at network.Entry) {
	if d := p.doors[at]; d != nil {
		_ = d.Close()
		delete(p.doors, at)
		p.Sockets.Closed(at)
	}
}

// Judge is that of the policies that the proxy was told last.
func (p *Proxy) Judge() *network.Judge { return p.judge.Load() }

// wanted lists where there are to be listeners, and for what.
func (p *Proxy) wanted() map[network.Entry]target {
	wanted := make(map[network.Entry]target, len(p.doors))
	for _, s := range p.services {
		p.doorsOf(s, func(at network.Entry, to target) { wanted[at] = to })
	}
	return wanted
}

func (p *Proxy) doorsOf(s *network.Service, each func(network.Entry, target)) {
	for i, port := range s.Ports {
		if port.Protocol != "TCP" && port.Protocol != "UDP" {
			continue // the API warns of it
		}
		udp := port.Protocol == "UDP"
		if here := p.place.Here(s.Address); here.IsValid() && here != p.place.DNS() {
			each(network.Entry{AddrPort: netip.AddrPortFrom(here, uint16(port.Port)), UDP: udp}, target{service: s, port: i})
		}
		p.publicDoorsOf(s, i, each)
		if port.NodePort == 0 {
			continue
		}
		for _, a := range p.nodeAddresses() {
			each(network.Entry{AddrPort: netip.AddrPortFrom(a, uint16(port.NodePort)), UDP: udp}, target{service: s, port: i, nodePort: true})
		}
	}
}

func (p *Proxy) listen(sockets Sockets, at netip.AddrPort, to target) (door, error) {
	inner, err := sockets.Listen(at)
	if err != nil {
		return nil, err
	}
	return p.serve(inner, to), nil
}

func (p *Proxy) serve(inner net.Listener, to target) door {
	l := &listener{Listener: inner}
	l.turn.Store(rand.Uint32()) // or all nodes would begin with the same pod
	l.target.set(to)
	p.open.Go(func() { p.accept(l) })
	return l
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
		client, to := c.(*net.TCPConn), l.target.Load()
		from := client.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		if !to.admits(from) {
			Abort(client)
			continue
		}
		ctx, evict := context.WithCancel(p.ctx)
		guest := share.Guest{Idle: func() time.Duration { return join.Idle(client) }, Patience: patience, Evict: evict}
		leave, crowded := p.conns.Take(to.servicePort(), from, guest)
		if crowded && time.Since(warned) > warnEvery {
			warned = time.Now()
			p.log.Warn("too many connections: the clients with the most lose some; check whether the pods answer",
				"service", to.service.Name, "total", p.conns.Len())
		}
		if leave == nil {
			evict()
			Abort(client)
			continue
		}
		p.open.Go(func() {
			defer evict()
			defer leave()
			p.carry(ctx, client, l)
		})
	}
}

// Drain ends all listeners and waits until who is connected has finished, or ctx ends.
func (p *Proxy) Drain(ctx context.Context) {
	p.mu.Lock()
	for at := range p.doors {
		p.closeDoor(at)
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
