package proxy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"holon/node/network"
	"holon/node/network/trunk"
	"holon/runtime/join"
)

// carry connects a client with the first pod that answers, and carries bytes until both have said all, or ctx ends.
func (p *Proxy) carry(ctx context.Context, client *net.TCPConn, l *listener) {
	pod := p.reach(ctx, client.RemoteAddr(), l)
	if pod == nil {
		Abort(client) // as if nobody listened: an end would look like an empty answer
		return
	}
	defer context.AfterFunc(ctx, func() { Abort(client); Abort(pod) })()
	Join(client, pod)
}

// Join carries what a client and a pod say to each other until both have said all, and closes both.
// Half closes and resets arrive as they were sent.
func Join(client, pod net.Conn) { join.Both(client, pod) }

// Abort resets a connection, so that the other side does not take what it has for all.
func Abort(c net.Conn) { join.Abort(c) }

// reach connects a client to a pod behind the Service; nil: none answers.
func (p *Proxy) reach(ctx context.Context, client net.Addr, l *listener) net.Conn {
	to := l.target.Load()
	by := network.Asker{NodePort: to.nodePort, Turn: l.turn.Add(1)}
	if from, ok := client.(*net.TCPAddr); ok {
		by.Client = from.AddrPort().Addr().Unmap()
	}
	pod, _, err := p.first(ctx, to.service, to.port, by)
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
	if known && s.AnyPort() {
		s = s.WithPort(port)
	}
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
	pods = pods[:min(len(pods), triesMax)]
	// As in Kubernetes, an outside client keeps its address only with the policy Local.
	if by.NodePort && s.ExternalLocal || !by.NodePort && p.podSources.Load() {
		for i := range pods {
			pods[i].As = by.Client
		}
	}
	pod, at, err := p.race(ctx, pods)
	if err != nil {
		return nil, at, err
	}
	if at.Far != "" || at.Pod == "" { // it is on another machine
		join.Watch(pod, func() time.Duration { return p.patienceWith(s, at) })
	}
	p.sessions.Went(s, by.Client, at, time.Now())
	return pod, at, nil
}

// patienceWith is how long the machine of a Service's pod may be silent.
func (p *Proxy) patienceWith(s *network.Service, pod network.Target) time.Duration {
	p.mu.Lock()
	now := p.services[[2]string{s.Namespace, s.Name}]
	p.mu.Unlock()
	if now != nil && serves(now, &pod) {
		return join.DeadAfter
	}
	return givenUpAfter
}

// serves reports whether a pod is still behind a Service.
func serves(s *network.Service, pod *network.Target) bool {
	return slices.ContainsFunc(s.Endpoints, func(e network.Endpoint) bool {
		return e.Pod == pod.Pod && e.Address == pod.Addr() && (e.Ready || e.Ending)
	})
}

func closed(err error) bool { return errors.Is(err, net.ErrClosed) }

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
