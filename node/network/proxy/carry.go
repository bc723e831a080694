package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"holon/node/network"
	"holon/node/network/trunk"
)

// alive finds out within half a minute that a pod's or a client's machine is gone.
var alive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}

// carry connects a client with the first pod that answers, and carries bytes until both have said all.
func (p *Proxy) carry(client *net.TCPConn, l *listener) {
	pod := p.reach(client.RemoteAddr(), l)
	if pod == nil {
		abort(client) // as if nobody listened: an end would look like an empty answer
		return
	}
	defer context.AfterFunc(p.ctx, func() { abort(client); abort(pod) })()
	Join(client, pod)
}

// Join carries what a client and a pod say to each other until both have said all, and closes both.
func Join(client, pod net.Conn) {
	for _, c := range []net.Conn{client, pod} {
		if c, ok := c.(*net.TCPConn); ok {
			_ = c.SetKeepAliveConfig(alive)
		}
	}
	asked := make(chan struct{})
	go func() {
		defer close(asked)
		// A pod that has heard enough may still answer, so an error ends this direction only.
		_, _ = io.Copy(pod, client)
		finish(pod)
	}()
	if _, err := io.Copy(client, pod); err != nil {
		abort(client) // an end would look like a whole answer
		abort(pod)
	}
	finish(client)
	<-asked
	_ = client.Close()
	_ = pod.Close()
}

// halfOpenMax is how long one side may go on after the other has said all: as long as kube-proxy
// has the kernel wait.
const halfOpenMax = time.Hour

// finish tells one side that the other has said all, and listens to it no longer than halfOpenMax.
func finish(to net.Conn) {
	if half, ok := to.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
	_ = to.SetReadDeadline(time.Now().Add(halfOpenMax))
}

// reach connects a client to a pod behind the Service; nil: none answers.
func (p *Proxy) reach(client net.Addr, l *listener) net.Conn {
	to := l.target.Load()
	by := network.Asker{NodePort: to.nodePort, Turn: l.turn.Add(1)}
	if from, ok := client.(*net.TCPAddr); ok {
		by.Client = from.AddrPort().Addr().Unmap()
	}
	pod, _, err := p.first(p.ctx, to.service, to.port, by)
	if err != nil {
		p.log.Debug("no pod answers", "service", to.service.Name, "error", err)
	}
	return pod
}

// Reach connects an Ingress to the first pod behind a port of a Service that answers.
func (p *Proxy) Reach(ctx context.Context, namespace, name string, port int32) (net.Conn, error) {
	p.mu.Lock()
	s, known := p.services[[2]string{namespace, name}]
	p.mu.Unlock()
	at := -1
	if known {
		at = slices.IndexFunc(s.Ports, func(o network.Port) bool { return o.Port == port && o.Protocol == "TCP" })
	}
	if at < 0 {
		return nil, fmt.Errorf("%w: %s/%s, port %d", network.ErrNoService, namespace, name, port)
	}
	anywhere := *s // ingress-nginx goes to the endpoints, whatever the Service's address does
	anywhere.InternalLocal = false
	pod, _, err := p.first(ctx, &anywhere, at, network.Asker{Turn: rand.Uint32()})
	return pod, err
}

// Port is the number of a port that a Service calls by a name; 0: it has none.
func (p *Proxy) Port(namespace, name, port string) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, known := p.services[[2]string{namespace, name}]
	if !known {
		return 0
	}
	for _, o := range s.Ports {
		if o.Name == port && o.Protocol == "TCP" {
			return o.Port
		}
	}
	return 0
}

// Admit is trunk.Admit by the Services and policies that the proxy knows.
func (p *Proxy) Admit(ask trunk.Ask, own string) (network.Target, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return trunk.Admit(ask, own, p.services, p.Judge())
}

func (p *Proxy) first(ctx context.Context, s *network.Service, port int, by network.Asker) (net.Conn, network.Target, error) {
	judge := p.Judge()
	from := judge.Ingress() // only Reach has no client
	if by.Client.IsValid() {
		from = judge.Identify(by.Client)
		by.Last = p.sessions.Last(s, by.Client, time.Now())
	}
	pods, err := judge.Filter(from, s.Choose(port, by))
	if err != nil {
		return nil, network.Target{}, err
	}
	pod, at, err := p.race(ctx, pods[:min(len(pods), triesMax)])
	if err == nil {
		p.sessions.Went(s, by.Client, at, time.Now())
	}
	return pod, at, err
}

// abort resets a connection.
func abort(c net.Conn) {
	switch c := c.(type) {
	case *net.TCPConn:
		_ = c.SetLinger(0)
	case interface{ Reset() error }:
		_ = c.Reset()
	}
	_ = c.Close()
}

func closed(err error) bool { return errors.Is(err, net.ErrClosed) }

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
