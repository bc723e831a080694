package agent

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"

	"holon/node/ingress"
	"holon/node/network"
	"holon/node/network/listen"
)

// accessLogName is that of the file beside the socket in which requests are logged.
const accessLogName = "access.log"

// pages answers HTTP for Ingresses, at two ports of the node, while there are any.
type pages struct {
	server    *ingress.Server
	requests  *ingress.LogFile
	listeners map[netip.AddrPort]net.Listener
	running   sync.WaitGroup
	told      *network.HTTP
	problems  []network.Problem // with certificates
}

// apply makes it answer by what it is told. A port that cannot be had is tried again with each call.
func (p *pages) apply(ctx context.Context, u *network.Update, place *network.Place, also func(port uint16) []netip.AddrPort) []network.Problem {
	p.server.Settle(*place)
	if u.HTTP != nil {
		p.told, p.problems = u.HTTP, nil
		for _, said := range p.server.Apply(u.HTTP.Ingresses) {
			p.problems = append(p.problems, network.Problem{Namespace: said.Namespace, Name: said.Name, Ingress: true, Text: said.Text})
		}
	}
	_, secure := place.Web.Ports()
	var wanted []netip.AddrPort
	for _, port := range p.ports(u) {
		for _, a := range place.Outside() {
			wanted = append(wanted, netip.AddrPortFrom(a, port))
		}
		wanted = append(wanted, also(port)...)
	}
	for at, l := range p.listeners {
		if !slices.Contains(wanted, at) || l.(outside).secure != (at.Port() == secure) {
			_ = l.Close()
			delete(p.listeners, at)
		}
	}
	problems := slices.Clip(p.problems) // what is added is for this answer alone
	for _, at := range wanted {
		if p.listeners[at] != nil {
			continue
		}
		l, err := listen.TCP(ctx, listen.Beside, at.String())
		if err != nil {
			problems = append(problems, network.Problem{Ingress: true, Text: cannotListen(at, listen.Reason(err))})
			continue
		}
		from, serve := outside{l, place.Local, at.Port() == secure}, p.server.Serve
		if p.listeners[at] = from; from.secure {
			serve = p.server.ServeTLS
		}
		p.running.Go(func() { _ = serve(from) })
	}
	return problems
}

// ports are those at which it listens once it has an update.
func (p *pages) ports(u *network.Update) []uint16 {
	if told := cmp.Or(u.HTTP, p.told); told == nil || len(told.Ingresses) == 0 || u.Place.Web.Off {
		return nil
	}
	plain, secure := u.Place.Web.Ports()
	return []uint16{plain, secure}
}

func cannotListen(at netip.AddrPort, reason error) string {
	if !strings.HasPrefix(reason.Error(), syscall.EADDRINUSE.Error()) {
		return fmt.Sprintf("cannot listen on %s: %v", at, reason)
	}
	return fmt.Sprintf("another program, or a pod that publishes it, has port %d (%v): stop that, or set ingress-ports on this node to "+
		"other ports or none", at.Port(), reason)
}

// end takes no more connections, and returns when those that are open have ended, or ctx has.
func (p *pages) end(ctx context.Context) {
	p.server.Shutdown(ctx)
	p.running.Wait()
	p.requests.Close()
}

// tendNames lets mDNS follow the floating addresses that this host has.
func (p *path) tendNames() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.local.Tend()
}

// outside is a listener on all addresses of the host but those of Services: who asks one of them for a port that it
// has not must not be answered.
type outside struct {
	net.Listener
	but    netip.Prefix
	secure bool
}

func (o outside) Accept() (net.Conn, error) {
	for {
		c, err := o.Listener.Accept()
		if err != nil {
			return nil, err
		}
		at, ok := c.LocalAddr().(*net.TCPAddr)
		if !ok || !o.but.Contains(at.AddrPort().Addr().Unmap()) {
			return c, nil
		}
		if tcp, ok := c.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0) // as if nobody listened
		}
		_ = c.Close()
	}
}
