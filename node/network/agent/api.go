package agent

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"

	"holon/crdt/state"
	"holon/node/network"
)

// apiRelay passes the API's clients at this node's floating addresses on to other nodes while its daemon is down. The addresses stay
// here, since the Services behind them still work. Every node's certificate names them, so the clients notice nothing.
type apiRelay struct {
	daemons atomic.Int32 // open connections: a daemon keeps one for as long as it runs
	at      []netip.Addr // where clients are passed on now
}

// relayService is what the proxy needs for that, from the API's own Service. No stored Service can have its name.
func relayService(api network.Service, at []netip.Addr) network.Service {
	relay := network.Service{Namespace: api.Namespace, Name: "api.relay", Floating: at}
	for _, e := range api.Endpoints {
		if e.Ready { // this node's own, which pods prefer
			relay.Ports = []network.Port{{Protocol: "TCP", Port: e.Ports[0]}}
		} else {
			e.Ready, e.Ending = true, false
			relay.Endpoints = append(relay.Endpoints, e)
		}
	}
	relay.Gone = len(at) == 0 || len(relay.Ports) == 0 || len(relay.Endpoints) == 0
	return relay
}

// keepAPI starts and ends the relay. It needs steering: a listener on the port would keep the next daemon from starting.
func (p *path) keepAPI(ctx context.Context, socket *control) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var at []netip.Addr
	if held := p.floats.held(); len(held) > 0 && p.relay.daemons.Load() == 0 && !shared(p.place) && p.public.canSteer() {
		at = held
	}
	if slices.Equal(at, p.relay.at) || p.ended || !socket.inCharge() {
		return
	}
	known := p.table.Services()
	i := slices.IndexFunc(known, func(s network.Service) bool { return s.Namespace == "default" && s.Name == state.APIService })
	if i < 0 {
		return
	}
	u := network.Update{Place: p.place, Services: []network.Service{relayService(known[i], at)}}
	p.relay.at = at
	p.settlePublic(&u)
	if _, err := p.proxy.Apply(ctx, u); err != nil {
		p.cfg.Log.Warn("the API does not answer at this node's floating addresses while its daemon is down", "error", err)
	}
	p.commitPublic()
}
