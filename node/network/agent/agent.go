// Package agent keeps a node's data path in a process of its own: connections to Services, and
// names, go on while the daemon is being updated or has crashed, as its pods do.
//
// The daemon tells it at a unix socket what there is, and starts it if nobody listens there. The
// agent ends by one rule: when the socket is not its own any more. If it is gone, the node was
// taken down, or its directory removed; if there is another one, an agent of a newer version
// has taken over, and this one only waits until its connections have ended.
package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"holon/node/ingress"
	"holon/node/internal/lib/pulse"
	"holon/node/names"
	"holon/node/names/dns"
	"holon/node/network"
	"holon/node/network/internal/hostports"
	"holon/node/network/internal/mdns"
	"holon/node/network/nft"
	"holon/node/network/proxy"
)

// Bounds.
const (
	lookEvery = 500 * time.Millisecond // at the socket
	drainMax  = 30 * time.Minute       // for connections of an agent that was replaced
	dnsPort   = 53
)

// Config is what an agent is made of.
type Config struct {
	Socket     string
	Version    string // of the program
	HostConfig string // the resolv.conf of the host
	Log        *slog.Logger
}

// hello is what an agent says first on each connection, answer what became of an update.
type (
	hello struct {
		Version string
		Known   []network.Service `json:",omitempty"`
		HTTP    *network.HTTP     `json:",omitempty"`
		Overlay *network.Overlay  `json:",omitempty"`
		Policy  *network.Policy   `json:",omitempty"`
		Floats  *network.Floats   `json:",omitempty"`
	}
	answer struct {
		Problems []network.Problem `json:",omitempty"`
		Error    string            `json:",omitempty"`
		Path     string            `json:",omitempty"` // what carries connections, and why
	}
)

// Run serves until the socket is not its own any more, or ctx ends.
func Run(ctx context.Context, cfg Config) error {
	l, err := listenControl(cfg.Socket)
	if err != nil {
		return err
	}
	p := &path{cfg: cfg, table: &names.Table{}, applied: make(chan struct{})}
	p.proxy = proxy.New(p.dial, cfg.Log)
	p.proxy.Sockets = &p.doors
	p.public.ports = hostports.New(portsFile(cfg.Socket))
	p.fast.Reaches = p.pods.inKernel
	p.pages.listeners = map[netip.AddrPort]net.Listener{}
	p.pages.requests = ingress.NewLogFile(filepath.Join(filepath.Dir(cfg.Socket), accessLogName), cfg.Log)
	p.pages.server = ingress.New(ingress.Config{Dial: p.proxy.Reach, Port: p.proxy.Port, AccessLog: p.pages.requests, Log: cfg.Log})
	var conns sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	conns.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			conns.Go(func() { p.serve(ctx, c, l) })
		}
	})
	conns.Go(func() { p.followHeld(ctx) })
	err = l.await(ctx)
	replaced := err != nil || watch(ctx, cfg.Socket, l.file, func() {
		p.keepEnforcing()
		p.keepDoors(l)
		p.keepLasting(l)
		p.keepPublic(ctx, l)
		p.keepAPI(ctx, l)
		p.resetLost()
		p.tendNames()
	})
	_ = l.Close()
	if replaced {
		stop()
		p.drain()
	} else {
		p.end()
		stop() // now whoever waits for the end hears of it
	}
	conns.Wait()
	return err
}

// watch returns once the socket is not the agent's own, and whether there is another one. Until then it calls tend with each look.
func watch(ctx context.Context, socket string, own os.FileInfo, tend func()) (replaced bool) {
	for {
		now, err := os.Stat(socket)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
			return false
		case err == nil && !os.SameFile(own, now):
			return true
		}
		tend()
		select {
		case <-ctx.Done():
			return false
		case <-time.After(lookEvery):
		}
	}
}

// path is what an agent runs: addresses, names and connections.
type path struct {
	cfg   Config
	proxy *proxy.Proxy

	applied     chan struct{} // closed when the first update has been applied
	appliedOnce sync.Once

	mu     sync.Mutex
	place  network.Place
	table  *names.Table
	doors  doors
	dns    *dns.Server
	pages  pages
	local  mdns.Names
	fast   nft.Services
	pods   pods
	floats floats
	owned  net.Listener // see own
	ended  bool

	policy *network.Policy // as it was told last
	filter nft.Policies

	sources sources
	public  public
	lasting lasting
	relay   apiRelay
}

func (p *path) serve(ctx context.Context, c net.Conn, socket *control) {
	defer pulse.Beat(c)()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	p.relay.daemons.Add(1)
	defer p.relay.daemons.Add(-1)
	out, in := json.NewEncoder(c), json.NewDecoder(c)
	if out.Encode(p.greeting()) != nil {
		return
	}
	for {
		var r request
		if in.Decode(&r) != nil {
			return
		}
		if r.Floating {
			p.floats.stream(ctx, c)
			return
		}
		p.floats.attended.Store(new(time.Now()))
		problems, err := p.Apply(ctx, r.Update)
		if errors.Is(err, errEnds) {
			return // who has something to say finds the next agent, or starts one
		}
		socket.takeOver(overlap)
		said := answer{Problems: problems, Path: p.describe()}
		if err != nil {
			said.Error = err.Error()
		}
		if out.Encode(said) != nil {
			return
		}
	}
}

func (p *path) greeting() hello {
	p.mu.Lock()
	defer p.mu.Unlock()
	return hello{p.cfg.Version, p.table.Services(), p.pages.told, p.pods.told(), p.policy, p.floats.told()}
}

func (p *path) describe() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fast.Path()
}

var errEnds = errors.New("this network agent ends")

// Apply implements network.Network.
func (p *path) Apply(ctx context.Context, u network.Update) ([]network.Problem, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.apply(ctx, u)
}

func (p *path) apply(ctx context.Context, u network.Update) ([]network.Problem, error) {
	defer p.appliedOnce.Do(func() { close(p.applied) })
	if p.ended {
		return nil, errEnds
	}
	if err := p.settlePods(u.Place, u.Overlay != nil); err != nil {
		return nil, err
	}
	if err := p.settle(u.Place); err != nil {
		return nil, err
	}
	unmet := p.enforce(&u)
	unmet = append(unmet, p.sources.apply(&u, p.doors.lacks)...)
	p.settlePublic(&u)
	problems, err := p.proxy.Apply(ctx, u)
	problems = append(unmet, problems...)
	p.fast.Apply(&u)
	problems = append(problems, p.applyLasting(&u)...)
	problems = append(problems, p.pages.apply(ctx, &u, &p.place, p.webAt)...)
	problems = append(problems, p.local.Apply(&u)...)
	problems = append(problems, p.applyPods(&u)...)
	problems = append(problems, p.floats.apply(&u)...)
	p.table = p.table.Apply(u).Translating(p.promised())
	p.dns.Know(p.table)
	// Last, because the former agent gets no new connections from then on.
	return slices.Concat(problems, p.commitPublic(), p.doors.problems()), errors.Join(err, p.doors.commit())
}

// settle claims the range, and answers names there.
func (p *path) settle(place network.Place) (err error) {
	if p.dns != nil && p.place.Local != place.Local {
		p.dns.Close()
		p.dns = nil
		p.public.steering.pending = true
		disown(&p.owned)
		p.stopEnforcing()
		p.floats.end(true)
		_ = errors.Join(p.lasting.table.Close(p.place.Local), p.doors.release())
	}
	if p.owned == nil {
		if p.owned, err = own(place.Local.String(), p.cfg.Socket); err != nil {
			return fmt.Errorf("%w; give each cluster a --service-range", err)
		}
	}
	if p.dns != nil {
		p.place = place
		return nil
	}
	if err := noteClaim(p.cfg.Socket, place); err != nil { // a full disk must not stop Services
		p.cfg.Log.Warn("routes and nftables of a killed network process may stay on this host", "error", err)
	}
	if err := p.doors.claim(place); err != nil {
		return err
	}
	p.place = place // from now on there is something to give back
	at := netip.AddrPortFrom(place.DNS(), dnsPort)
	packets, err := p.doors.ListenUDP(at)
	if err != nil {
		return fmt.Errorf("answer names at %s: %w", at, err)
	}
	streams, err := p.doors.Listen(at)
	if err != nil {
		return errors.Join(fmt.Errorf("answer names at %s: %w", at, err), packets.Close())
	}
	p.dns = dns.Serve(packets, streams, at.Addr(), p.cfg.HostConfig, p.cfg.Log)
	return nil
}

// end gives everything back.
func (p *path) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	defer disown(&p.owned)
	p.floats.end(true) // first, so that clients wait for the next holder and are not refused
	done, cancel := context.WithCancel(context.Background())
	cancel()
	p.pages.end(done)
	p.local.Close()
	if err := p.fast.Close(); err != nil {
		p.cfg.Log.Warn("the kernel goes on translating the addresses of Services", "error", err)
	}
	p.proxy.Close()
	p.endPods()
	if p.dns != nil {
		p.dns.Close()
	}
	if !p.place.Local.IsValid() {
		return
	}
	p.endPublic()
	if exists(p.cfg.Socket) != nil { // else a signal ends this process, and the pods run on
		p.stopEnforcing()
	}
	if err := errors.Join(p.lasting.table.Close(p.place.Local), p.doors.release()); err != nil {
		p.cfg.Log.Warn("routes or rules for the range of Services stay on this host", "error", err)
	}
}

// drain leaves the range to the next agent, and waits for connections until that one ends, too.
func (p *path) drain() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	p.local.Close()
	p.floats.end(false)
	p.fast.HandOver()
	p.lasting.table.HandOver()
	p.doors.table.HandOver()
	p.public.table.HandOver()
	p.public.steering.table.Close()
	defer p.public.steering.close()
	disown(&p.owned)
	if p.dns != nil {
		p.dns.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), drainMax)
	var looks sync.WaitGroup
	looks.Go(func() {
		defer cancel()
		for there := true; there; there = !errors.Is(exists(p.cfg.Socket), fs.ErrNotExist) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(lookEvery):
			}
		}
	})
	var ends sync.WaitGroup
	ends.Go(func() { p.pages.end(ctx) })
	ends.Go(func() { p.pods.drain(ctx) })
	p.proxy.Drain(ctx)
	ends.Wait()
	cancel()
	looks.Wait()
}

func exists(path string) error {
	_, err := os.Stat(path)
	return err
}
