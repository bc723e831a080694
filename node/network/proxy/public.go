package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"holon/node/network"
	"holon/node/network/listen"
)

// Public entries are where a Service answers the outside at its own port: on its floating addresses, and with OnNodes on the node's.

// Host is what the proxy has to know of its host for those.
type Host struct {
	// Steering brings clients to the proxy without taking ports from the host. If it is nil, the proxy listens on the
	// addresses themselves, and so on floating ones only while they are Held.
	Steering Steering
	Held     []netip.Addr
	Own      []netip.Addr // from which the host's programs connect
	// Uses says why a port of the node's own addresses is not for Services; empty: it is. It may be nil.
	Uses func(port uint16, udp bool) (why string)
}

// Steering opens the sockets of public entries. The proxy calls it only from Apply, Drain and Close.
type Steering interface {
	Listen(at network.Entry) (net.Listener, error)
	ListenUDP(at network.Entry) (Packets, error)
	// Admit has all other clients refused.
	Admit(at network.Entry, clients []netip.Prefix)
	Closed(at network.Entry)
}

// Settle takes effect with the next Apply. Steering must not change while it has entries.
func (p *Proxy) Settle(h Host) {
	p.mu.Lock()
	defer p.mu.Unlock()
	lost := slices.ContainsFunc(p.onNodes, func(at network.Entry) bool { return h.uses(at) != "" })
	p.settled = p.settled && !lost && slices.Equal(h.Held, p.host.Held) && slices.Equal(h.Own, p.host.Own)
	p.host = h
}

func (h *Host) uses(at network.Entry) string {
	if h.Uses == nil {
		return ""
	}
	return h.Uses(at.Port(), at.UDP)
}

// Public lists the public entries at which the proxy answers or refuses.
func (p *Proxy) Public() (floating, onNodes []network.Entry) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.floating, p.onNodes
}

// entrance is a kind of entry.
type entrance uint8

const (
	notPublic entrance = iota
	onNodes
	floating
)

func (p *Proxy) publicDoorsOf(s *network.Service, port int, each func(network.Entry, target)) {
	add := func(a netip.Addr, kind entrance) {
		at := network.Entry{AddrPort: netip.AddrPortFrom(a, uint16(s.Ports[port].Port)), UDP: s.Ports[port].Protocol == "UDP"}
		each(at, target{service: s, port: port, nodePort: true, public: kind})
	}
	for _, a := range s.Floating {
		if p.host.Steering != nil || slices.Contains(p.host.Held, a) {
			add(a, floating)
		}
	}
	if s.Ports[port].OnNodes {
		for _, a := range p.place.Outside() {
			add(a, onNodes)
		}
	}
}

// nodeAddresses are those of node ports. Where nodes share a host none listens on all, so the floating ones are added.
func (p *Proxy) nodeAddresses() []netip.Addr {
	if len(p.place.NodePorts) == 0 {
		return p.place.Outside()
	}
	return slices.Concat(p.place.NodePorts, p.host.Held)
}

// notePublic keeps what Public returns.
func (p *Proxy) notePublic(wanted map[network.Entry]target) {
	p.floating, p.onNodes = nil, nil
	for at, to := range wanted {
		switch {
		case p.doors[at] == nil:
		case to.public == floating:
			p.floating = append(p.floating, at)
		case to.public == onNodes:
			p.onNodes = append(p.onNodes, at)
		}
	}
	order := func(a, b network.Entry) int {
		return cmp.Or(a.Compare(b.AddrPort), cmp.Compare(protocol(a), protocol(b)))
	}
	slices.SortFunc(p.floating, order)
	slices.SortFunc(p.onNodes, order)
}

func protocol(at network.Entry) string {
	if at.UDP {
		return "udp"
	}
	return "tcp"
}

// withheld is why a Service does not get a port of the node.
type withheld string

func (w withheld) Error() string { return string(w) }

func problemAt(at network.Entry, to target, err error) network.Problem {
	problem := network.Problem{Namespace: to.service.Namespace, Name: to.service.Name, Withheld: to.public == onNodes}
	problem.Text = fmt.Sprintf("cannot listen on %s: %v", at.AddrPort, listen.Reason(err))
	if errors.As(err, new(withheld)) {
		problem.Text = fmt.Sprintf("it does not answer at %d/%s, because %v", at.Port(), protocol(at), err)
	}
	return problem
}

// leadPublic is lead for a public entry.
func (p *Proxy) leadPublic(at network.Entry, to target) error {
	if to.public == onNodes {
		if why := p.host.uses(at); why != "" {
			p.closeDoor(at)
			return withheld(why)
		}
	}
	clients := everybody
	if len(to.service.Sources) > 0 {
		clients = to.service.Sources
	}
	to.clients = &clients
	steering := p.host.Steering
	if steering == nil {
		return p.leadPlain(at, to)
	}
	to.service, clients = p.admitted(to.service, to.port, clients)
	if d, open := p.doors[at].(steered); open {
		d.lead(to)
	} else if err := p.openSteered(at, to); err != nil {
		return err
	}
	steering.Admit(at, clients)
	return nil
}

// steered is a door that stays open without pods: Steering refuses its clients then, and keeps them from the host's programs.
type steered struct {
	door
	closed func()
}

func (s steered) Close() error {
	defer s.closed()
	return s.door.Close()
}

func (p *Proxy) openSteered(at network.Entry, to target) error {
	p.closeDoor(at)
	steering := p.host.Steering
	d := steered{closed: func() { steering.Closed(at) }}
	if at.UDP {
		packets, err := steering.ListenUDP(at)
		if err != nil {
			return err
		}
		d.door = p.serveUDP(packets, to)
	} else {
		l, err := steering.Listen(at)
		if err != nil {
			return err
		}
		d.door = p.serve(l, to)
	}
	p.doors[at] = d
	return nil
}

var everybody = []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)}

// admitted returns who of the allowed clients is served now, and the Service as it is for them.
//
// Other nodes' pods arrive with their node's address. So that it does not matter which node holds an address, the pods of this one
// count as their node, too. And ExternalLocal is for load balancers that try another node, which pods and the host's own programs
// cannot: they get the pods of other nodes when there is none here.
func (p *Proxy) admitted(s *network.Service, port int, allowed []netip.Prefix) (*network.Service, []netip.Prefix) {
	var inside []netip.Prefix
	if p.place.Pods.IsValid() {
		inside = append(inside, p.place.Pods)
	}
	own := slices.Concat(p.host.Own, s.Floating)
	for _, a := range own {
		inside = append(inside, netip.PrefixFrom(a, a.BitLen()))
	}
	if len(s.Sources) > 0 && slices.ContainsFunc(own, func(a netip.Addr) bool { return !a.IsLoopback() && among(allowed, a) }) {
		allowed = slices.Concat(allowed, inside)
	}
	if s.Candidates(port, true) > 0 {
		return s, allowed
	}
	anywhere := *s
	if anywhere.ExternalLocal = false; anywhere.Candidates(port, true) == 0 {
		return s, nil
	}
	return &anywhere, intersection(allowed, inside)
}

func among(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

func intersection(some, others []netip.Prefix) (both []netip.Prefix) {
	for _, a := range some {
		for _, b := range others {
			smaller := a
			if b.Bits() > a.Bits() {
				smaller = b
			}
			if a.Overlaps(b) && !slices.Contains(both, smaller) {
				both = append(both, smaller)
			}
		}
	}
	return both
}

// admits is asked even where Steering has judged already: that may lag, and there is none for a plain listener.
func (t *target) admits(client netip.Addr) bool {
	return t.clients == nil || among(*t.clients, client.Unmap().WithZone(""))
}
