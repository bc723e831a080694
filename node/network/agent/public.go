package agent

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holon/node/network"
	"holon/node/network/internal/hostports"
	"holon/node/network/internal/steer"
	"holon/node/network/nft"
	"holon/node/network/proxy"
	"holon/node/network/route"
)

// How often the agent looks at the host's ports and addresses: while a Service wants a port of the node, and else, only to remember them.
const (
	surveyEvery     = 2 * time.Second
	surveyIdleEvery = 30 * time.Second
)

// public lets the proxy answer at the Services' own ports, on floating addresses and on the node's.
type public struct {
	ports    *hostports.Watch
	surveyed time.Time
	own      []netip.Addr
	wanted   bool // a Service has asked for a port of the node since the last survey
	unsaved  bool // that was logged

	tried    bool
	cannot   error // why this host cannot steer, once that was tried
	steering steering

	table    nft.Public
	floating []network.Entry // what the table has, once it is written
	written  bool
	astray   bool // conntrack may have flows that were translated while it was not there
}

func portsFile(socket string) string {
	return strings.TrimSuffix(socket, filepath.Ext(socket)) + ".ports"
}

// shared reports whether other nodes run on the same host, as in a testnet. The proxy then listens plainly.
func shared(place network.Place) bool { return place.Local != place.Range }

func wantsNodes(s network.Service) bool {
	return slices.ContainsFunc(s.Ports, func(p network.Port) bool { return p.OnNodes })
}

func wantsPublic(s network.Service) bool { return len(s.Floating) > 0 || wantsNodes(s) }

// canSteer tries that the first time it is asked.
func (x *public) canSteer() bool {
	if !x.tried {
		x.tried, x.cannot = true, steer.Check()
	}
	return x.cannot == nil
}

// settlePublic tells the proxy of the host, before it gets an update.
func (p *path) settlePublic(u *network.Update) {
	x, host := &p.public, proxy.Host{Held: p.floats.held()}
	if !shared(u.Place) && slices.ContainsFunc(u.Services, wantsPublic) {
		x.canSteer()
		if x.surveyed.IsZero() || time.Since(x.surveyed) >= surveyEvery && slices.ContainsFunc(u.Services, wantsNodes) {
			p.noteSurvey(survey(x.ports))
		}
	}
	if x.tried && x.cannot == nil {
		host.Steering, host.Own = &x.steering, x.own
	}
	web := p.pages.ports(u)
	host.Uses = func(port uint16, udp bool) string {
		x.wanted = true
		if !udp && slices.Contains(web, port) {
			return "Ingresses are served there; give the Service a floating address with 'holon address add', or change ingress-ports"
		}
		return x.ports.Why(hostports.Port{Number: port, UDP: udp})
	}
	p.proxy.Settle(host)
}

// commitPublic tells the kernel what the proxy has made of an update.
func (p *path) commitPublic() (problems []network.Problem) {
	if shared(p.place) {
		return nil
	}
	x := &p.public
	say := func(format string, err error) {
		problems = append(problems, network.Problem{Text: fmt.Sprintf(format, err)})
	}
	floating, onNodes := p.proxy.Public()
	if err := x.steering.commit(p.place); err != nil {
		say("those of the type LoadBalancer may not answer at their own ports (%v); holon tries again", err)
	}
	if x.cannot != nil && len(floating)+len(onNodes) > 0 {
		say("those of the type LoadBalancer take their ports from this host, or lose them to programs there, because holon cannot steer "+
			"connections (%v); use Linux 5.11 or later with BPF, outside an unprivileged container", x.cannot)
	}
	if !x.written || !slices.Equal(floating, x.floating) {
		err := x.table.Write(p.place.Local, floating, x.cannot == nil)
		if x.floating, x.written, x.astray = floating, err == nil, len(floating) > 0; err != nil {
			say("a container that publishes a port gets it at floating addresses too (%v); use a kernel with nf_tables and nft_nat", err)
		}
	}
	if o := p.pods.overlay.Load(); o != nil {
		o.firewall.Expect(slices.Concat(floating, onNodes))
	}
	return problems
}

// surveyed is what the host has now.
type surveyed struct {
	changed bool
	unsaved error
	own     []netip.Addr
}

func survey(ports *hostports.Watch) (s surveyed) {
	s.changed, s.unsaved = ports.Look()
	addresses, _ := net.InterfaceAddrs() // without them, the host's programs count as any other client
	for _, a := range addresses {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			s.own = append(s.own, prefix.Addr())
		}
	}
	return s
}

// noteSurvey reports whether the proxy has to hear of it.
func (p *path) noteSurvey(s surveyed) (changed bool) {
	x := &p.public
	if s.unsaved != nil && !x.unsaved {
		p.cfg.Log.Warn("the ports of this host's programs are remembered only until holon restarts", "error", s.unsaved)
	}
	changed = s.changed || !slices.Equal(s.own, x.own)
	x.own, x.surveyed, x.unsaved = s.own, time.Now(), s.unsaved != nil
	return changed
}

// keepPublic gives way to programs of the host, and restores the table after a flush, also while there is no daemon.
func (p *path) keepPublic(ctx context.Context, socket *control) {
	p.mu.Lock()
	defer p.mu.Unlock()
	x := &p.public
	if !p.place.Local.IsValid() || shared(p.place) {
		return
	}
	changed := false
	_, onNodes := p.proxy.Public()
	if since := time.Since(x.surveyed); since >= surveyIdleEvery || since >= surveyEvery && (x.wanted || len(onNodes) > 0) {
		x.wanted = false
		p.mu.Unlock() // it may have to search all processes, and to wait for the disk
		s := survey(x.ports)
		p.mu.Lock()
		changed = p.noteSurvey(s) && x.tried
	}
	flushed := len(x.floating) > 0 && x.written && !x.table.Intact()
	if (changed || flushed || x.steering.pending) && socket.inCharge() { // else the table is the next agent's
		x.written = x.written && !flushed
		u := network.Update{Place: p.place}
		p.settlePublic(&u)
		_, _ = p.proxy.Apply(ctx, u) // the answer to the next update tells of problems
		p.commitPublic()
	}
	if !x.astray {
		return
	}
	// A client that keeps sending from one port would stay with the container that has published the same.
	x.astray = false
	err := route.Forget(func(f route.Flow) bool {
		return f.UDP && f.Reached != f.Called && slices.Contains(x.floating, network.Entry{AddrPort: f.Called, UDP: true})
	})
	if err != nil {
		p.cfg.Log.Warn("some clients of floating addresses may have to connect again", "error", err)
	}
}

// webAt lists where Ingresses are served beside Place.Outside: on a shared host, at the floating addresses that this node
// holds, unless a Service has the port there.
func (p *path) webAt(port uint16) (also []netip.AddrPort) {
	if !shared(p.place) {
		return nil
	}
	floating, _ := p.proxy.Public()
	for _, a := range p.floats.held() {
		if at := netip.AddrPortFrom(a, port); !slices.Contains(floating, network.Entry{AddrPort: at}) {
			also = append(also, at)
		}
	}
	return also
}

// endPublic gives all back.
func (p *path) endPublic() {
	p.public.steering.close()
	p.public.written = false
	if err := nft.RemovePublic(p.place.Local); err != nil {
		p.cfg.Log.Warn("rules for floating addresses stay on this host", "error", err)
	}
}
