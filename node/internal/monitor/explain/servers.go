package explain

import (
	"net/netip"
	"net/url"
	"slices"
	"strconv"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/traffic"
)

// Servers is the part of the status that says where the API answers. It is cheap enough to ask for often.
func (x *Explainer) Servers() (s holonv1.ClusterStatus) {
	v := x.cfg.View()
	for _, m := range v.Members {
		info := holonv1.MemberInfo{Name: m.Name, State: m.State}
		info.Server, info.Advertised = x.serversOf(&m)
		s.Members = append(s.Members, info)
	}
	s.FloatingServer = x.floatingServer(v)
	return s
}

// serversOf is where a member's API answers, near by and for other sites. This node knows its own before its status has it, which waits for the runtime.
func (x *Explainer) serversOf(m *core.MemberView) (server, advertised string) {
	if m.Name == x.cfg.Node {
		server = x.cfg.Host.Current().Server
	} else if m.Status != nil {
		server = m.Status.Server
	}
	return server, advertisedServer(server, x.cfg.Peers.Advertised(m.Peer))
}

func (x *Explainer) floatingServer(v *core.View) string {
	host := x.cfg.Host.Current()
	// A node that listens on all addresses reaches its own API on loopback, and has a URL for other machines too.
	if !host.API.Addr().IsLoopback() || host.Server == "" {
		return ""
	}
	port := host.API.Port()
	a := floatForAPI(x.cfg.Traffic.Vacant(traffic.PoolAddresses(x.cfg.Cache.Now()), int32(port)), port, x.cfg.Node, v.Members)
	if !a.IsValid() {
		return ""
	}
	return "https://" + netip.AddrPortFrom(a, port).String()
}

// floatForAPI picks an address at which the API answers whichever member holds it, one of this node's subnets if it can.
func floatForAPI(vacant []netip.Addr, port uint16, self string, members []core.MemberView) (best netip.Addr) {
	for _, a := range vacant {
		usable, near, held, foreign := !a.IsLoopback(), false, false, false // in a testnet each API has its own address
		for _, m := range members {
			if m.State == "left" || m.Status == nil {
				continue
			}
			f := &m.Status.Floating
			if !slices.ContainsFunc(f.Links, func(l state.Link) bool { return l.Subnet.Contains(a) }) {
				continue
			}
			server, err := url.Parse(m.Status.Server)
			usable = usable && (m.Name == self || err == nil && server.Port() == strconv.Itoa(int(port)))
			near = near || m.Name == self
			held = held || slices.Contains(f.Held, a)
			foreign = foreign || slices.ContainsFunc(f.Seen, func(s state.Sighting) bool { return s.Address == a })
		}
		switch {
		case !usable || foreign && !held:
		case near:
			return a
		case !best.IsValid():
			best = a
		}
	}
	return best
}
