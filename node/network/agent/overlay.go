package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/network"
	"holon/node/network/direct"
	"holon/node/network/internal/firewall"
	"holon/node/network/nft"
	"holon/node/network/route"
	"holon/node/network/wireguard"
	"holon/p2p/hostaddr"
)

const (
	reopenEvery   = 250 * time.Millisecond // the agent that this one replaces still has the device for a moment
	reopenQuietly = 8                      // times, before that is a problem
)

// overlay keeps this host in the pod network. It has a goroutine of its own, because it has to go on without a daemon, and
// no change of a Service may wait for it.
type overlay struct {
	place network.Place
	told  atomic.Pointer[network.Overlay]
	host  atomic.Pointer[direct.Host] // nil while its port cannot be had
	state atomic.Pointer[overlayState]
	// firewall has a goroutine of its own, since iptables may keep it waiting.
	firewall *firewall.Keeper

	news    chan struct{}
	stop    context.CancelFunc
	running sync.WaitGroup

	// The goroutine's own.
	serve     func(context.Context, net.Conn)
	tunnel    *wireguard.Tunnel
	failures  int // in a row
	linkLocal linkLocal
}

// overlayState is what has come of it.
type overlayState struct {
	problems []network.Problem
	inKernel map[string]bool // the nodes whose pods the kernel reaches by itself
	lost     []netip.Prefix  // the subnets of those from which neither the daemon nor the tunnel is heard
}

// startOverlay hands the direct connections of peers to serve.
func startOverlay(place network.Place, told *network.Overlay, serve func(context.Context, net.Conn)) *overlay {
	ctx, stop := context.WithCancel(context.Background())
	o := &overlay{place: place, serve: serve, news: make(chan struct{}, 1), stop: stop}
	o.told.Store(told)
	o.state.Store(&overlayState{})
	o.firewall = firewall.New(place, o.told.Load)
	_ = o.keepHost(told) // now, since connections are waiting for it; run tries again, and reports a failure
	o.running.Go(func() { o.run(ctx) })
	o.running.Go(func() { o.firewall.Run(ctx) })
	return o
}

// follow takes other peers over; false: more has changed, and the overlay has to be started anew.
func (o *overlay) follow(place network.Place, next network.Overlay) bool {
	was := o.told.Load()
	if place.Pods != o.place.Pods || place.Local != o.place.Local || next.Subnet != was.Subnet || next.Port != was.Port || next.Secret != was.Secret {
		return false
	}
	next.Peers = slices.Clone(next.Peers)
	for i := range next.Peers {
		p := &next.Peers[i]
		if at := slices.IndexFunc(was.Peers, func(w network.Peer) bool { return w.Keys == p.Keys }); at >= 0 && !p.Address.IsValid() {
			p.Address, p.Via = was.Peers[at].Address, was.Peers[at].Via
		}
	}
	o.told.Store(&next)
	select {
	case o.news <- struct{}{}:
	default:
	}
	return true
}

func (o *overlay) run(ctx context.Context) {
	beats := time.NewTicker(wireguard.BeatEvery)
	defer beats.Stop()
	defer o.closeTunnel()
	o.linkLocal.changes = hostaddr.Watch()
	defer o.linkLocal.changes.Close()
	for beat := false; ; {
		told := o.told.Load()
		var again <-chan time.Time
		deaf, err := o.keepHost(told), o.keepTunnel(told, beat)
		if err == nil {
			o.failures = 0
		} else if o.closeTunnel(); o.failures < reopenQuietly {
			o.failures, again, err = o.failures+1, time.After(reopenEvery), nil
		}
		o.report(told, deaf, err)
		beat = false
		select {
		case <-ctx.Done():
			return
		case <-beats.C:
			beat = true
		case <-o.news:
		case <-again:
		}
	}
}

func (o *overlay) keepHost(told *network.Overlay) error {
	if o.host.Load() == nil {
		h, err := direct.Listen(told.Port, told.Secret.TLS, o.serve)
		if err != nil {
			return err
		}
		o.host.Store(h)
	}
	o.host.Load().Follow(told.Peers)
	return nil
}

func (o *overlay) keepTunnel(told *network.Overlay, beat bool) (err error) {
	if o.linkLocal.look() || o.tunnel == nil || beat && !nft.PodsRouted() {
		if err := nft.RoutePodsBy(o.place.Pods, told.Subnet, o.linkLocal.cards); err != nil {
			return err
		}
	}
	if o.tunnel == nil {
		if o.tunnel, err = wireguard.Open(o.place.Pods, told); err != nil {
			return err
		}
	}
	if err := o.tunnel.Follow(slices.DeleteFunc(slices.Clone(told.Peers), o.outOfRange)); err != nil || !beat {
		return err
	}
	return o.tunnel.Beat()
}

func (o *overlay) outOfRange(p network.Peer) bool { return !o.place.Pods.Overlaps(p.Subnet) }

func (o *overlay) closeTunnel() {
	if o.tunnel != nil {
		o.tunnel.Close()
		o.tunnel = nil
	}
}

func (o *overlay) report(told *network.Overlay, errs ...error) {
	s := overlayState{inKernel: map[string]bool{}}
	for _, err := range errs {
		if err != nil {
			s.problems = append(s.problems, network.Problem{Overlay: true, Text: err.Error()})
		}
	}
	var heard, unheard []string
	if o.tunnel != nil {
		heard, unheard = o.tunnel.Heard()
	}
	for _, p := range told.Peers {
		switch {
		case o.outOfRange(p):
			text := fmt.Sprintf("%s has its pods in %s, outside %s; give all nodes the same --pod-range", p.Node, p.Subnet, o.place.Pods)
			s.problems = append(s.problems, network.Problem{Overlay: true, Text: text})
		case p.Live && slices.Contains(unheard, p.Node):
			s.problems = append(s.problems, network.Problem{Overlay: true, Unheard: p.Node, Text: unheardWords(&p)})
		case slices.Contains(unheard, p.Node) && p.Via == "":
			s.lost = append(s.lost, p.Subnet)
		case slices.Contains(heard, p.Node) && p.Via == "" && o.tunnel.InKernel():
			s.inKernel[p.Node] = true
		}
	}
	o.state.Store(&s)
}

func (o *overlay) problems() []network.Problem {
	all := slices.Clone(o.state.Load().problems)
	for _, text := range o.firewall.Findings() {
		all = append(all, network.Problem{Firewall: true, Text: text})
	}
	return all
}

func unheardWords(p *network.Peer) string {
	meanwhile := "its pods are reached through Services only"
	if p.Via != "" {
		meanwhile = p.Via + " relays the packets"
	}
	return fmt.Sprintf("no tunnel to %s at %s, so %s; open UDP port %d on one of the two hosts", p.Node, p.Address, meanwhile, p.Port)
}

// release stops all but the connections of peers, which it waits for until ctx ends. What is in the kernel stays.
func (o *overlay) release(ctx context.Context) {
	o.stop()
	o.running.Wait()
	if h := o.host.Load(); h != nil {
		h.Drain(ctx)
	}
}

// removeOverlay takes out of the kernel what an overlay has put there, also one of an agent that has crashed.
func removeOverlay() error {
	if !nft.PodsRouted() && !nft.IsPublished() {
		return route.RemoveDevice(network.Tunnel) // hosts that never had an overlay do not run iptables for it
	}
	return errors.Join(route.RemoveDevice(network.Tunnel), firewall.Remove(), nft.UnroutePods())
}
