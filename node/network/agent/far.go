package agent

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path/filepath"
	"time"

	"holon/node/network"
	"holon/node/network/datagram"
	"holon/node/network/direct"
	"holon/node/network/internal/source"
	"holon/node/network/proxy"
	"holon/node/network/trunk"
	"holon/runtime/join"
)

// FarSocketName is that of the socket beside an agent's at which its daemon connects it with pods of other
// hosts.
const FarSocketName = "far.sock"

// FarTimeout bounds how long a pod may take to answer its own node.
const FarTimeout = time.Second

// directMax bounds the connections and flows that the agents of all other hosts have with this one.
const directMax = 8192

// dial reaches a pod, through its node if that is on another host.
func (p *path) dial(ctx context.Context, to network.Target) (net.Conn, error) {
	if to.Far == "" {
		return source.Dial(ctx, p.sources.place(), to)
	}
	c, err := p.toNode(ctx, to.Far)
	if err != nil {
		return nil, err
	}
	if c, err = trunk.Open(ctx, c, trunk.AskFor(to)); err != nil {
		return nil, err
	}
	if to.UDP {
		return datagram.Over(c), nil
	}
	return c, nil
}

// toNode connects with the agent of a node where it can, and else with the daemon here, whose mesh reaches every member.
func (p *path) toNode(ctx context.Context, node string) (net.Conn, error) {
	select { // the first update takes the ports from a former agent before it has the way to other hosts
	case <-p.applied:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var host *direct.Host
	if o := p.pods.overlay.Load(); o != nil {
		host = o.host.Load()
	}
	if host != nil && host.Answers(node) {
		if c, err := host.Dial(ctx, node); err == nil {
			return c, nil
		}
	}
	c, err := (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(filepath.Dir(p.cfg.Socket), FarSocketName))
	if err != nil && host != nil { // without a daemon, a way that has failed before is the only one
		return host.Dial(ctx, node)
	}
	return c, err
}

// serveDirect connects the agents of other hosts with pods of this node.
func (p *path) serveDirect(own string) func(context.Context, net.Conn) {
	handle := Relay(OwnPodsAs(func(ask trunk.Ask) (network.Target, error) { return p.proxy.Admit(ask, own) }, p.sources.place))
	handle = trunk.Share(directMax, directMax, handle)
	return func(ctx context.Context, c net.Conn) {
		join.Watch(c, func() time.Duration { return join.DeadAfter })
		trunk.Receive(ctx, c, handle)
	}
}

// Connect gives the connection that somebody asks for.
type Connect func(context.Context, trunk.Ask) (net.Conn, error)

// OwnPods connects to pods of this node, where admit lets it. They see the node's address.
func OwnPods(admit func(trunk.Ask) (network.Target, error)) Connect {
	return OwnPodsAs(admit, func() *network.Place { return &network.Place{} })
}

// OwnPodsAs is OwnPods that keeps the address of a pod that calls. place is that of this node's running agent: zero if that
// cannot keep addresses, and nil while this is not known.
func OwnPodsAs(admit func(trunk.Ask) (network.Target, error), place func() *network.Place) Connect {
	return func(ctx context.Context, ask trunk.Ask) (net.Conn, error) {
		to, err := admit(ask)
		if err != nil {
			return nil, err
		}
		here := place()
		if here == nil && to.As.IsValid() {
			return nil, errors.New("this node does not know yet whether it can keep the client's address")
		}
		ctx, cancel := context.WithTimeout(ctx, FarTimeout)
		defer cancel()
		return source.DialForPeer(ctx, cmp.Or(here, &network.Place{}), to)
	}
}

// Relay joins whoever asks with what connect gives.
func Relay(connect Connect) func(context.Context, trunk.Ask, net.Conn) {
	return func(ctx context.Context, ask trunk.Ask, c net.Conn) {
		pod, err := connect(ctx, ask)
		if err != nil {
			_ = trunk.Answer(c, err)
			return
		}
		client, err := trunk.Accept(c, ask)
		if err != nil {
			proxy.Abort(pod)
			return
		}
		defer context.AfterFunc(ctx, func() { proxy.Abort(pod); proxy.Abort(client) })() // they may never end by themselves
		if _, datagrams := pod.(net.PacketConn); datagrams {
			datagram.Join(datagram.Over(client), pod)
		} else {
			proxy.Join(client, pod)
		}
	}
}
