package firewall

import (
	"net/netip"
	"slices"

	"holon/node/network"
)

// pathsMax bounds the probes of one look. The paths of pods come first, then the ports in their order.
const pathsMax = 256

// path is a way that packets have to take through this host.
type path struct {
	what string           // in words, for a path of pods; empty for a port
	port network.OpenPort // for a port
	// packets are ways to try it. It is blocked if one of them is dropped and none gets through.
	packets []packet
}

// packet is the first one of a connection.
type packet struct {
	device   string // that it arrives on; empty if the host sends it
	from     netip.Addr
	to       netip.AddrPort
	protocol string
}

// link is an address of this host.
type link struct {
	device  string
	address netip.Prefix
}

// surroundings is what the paths depend on besides the overlay.
type surroundings struct {
	links []link
	// peer is another node, and toPeer the address from which this host reaches it. Both are zero if there is none.
	peer   network.Peer
	toPeer netip.Addr
}

func (s *surroundings) linkOf(address netip.Addr) (link, bool) {
	i := slices.IndexFunc(s.links, func(l link) bool { return l.address.Addr() == address })
	if i < 0 {
		return link{}, false
	}
	return s.links[i], true
}

// lanOf finds the link with the neighbours of an address. A floating address is a network of its own on its holder.
func (s *surroundings) lanOf(address netip.Addr) (link, bool) {
	own, found := s.linkOf(address)
	i := slices.IndexFunc(s.links, func(l link) bool { return !l.address.IsSingleIP() && l.address.Contains(address) })
	if i < 0 || found && !own.address.IsSingleIP() {
		return own, found
	}
	return s.links[i], true
}

// stranger stands for the internet. It is reserved for documentation, and probes do not leave the host anyway.
var stranger = netip.MustParseAddr("198.51.100.1")

// neighbourOn is another address on the link, so that rules such as "allow from my LAN" apply to a probe.
func (s *surroundings) neighbourOn(l link) netip.Addr {
	for _, a := range []netip.Addr{l.address.Addr().Next(), l.address.Addr().Prev()} {
		if _, own := s.linkOf(a); !own && l.address.Contains(a.Next()) && l.address.Contains(a.Prev()) { // neither the first nor the last
			return a
		}
	}
	return stranger
}

// somePod is an address of a pod in a subnet.
func somePod(subnet netip.Prefix) netip.Addr { return network.Gateway(subnet).Next() }

func paths(place network.Place, o *network.Overlay, s *surroundings) []path {
	all := podPaths(place, o, s)
	ports := o.Exposure.Ports
	if len(o.Peers) > 0 || slices.ContainsFunc(ports, func(p network.OpenPort) bool { return p.Use == network.ForJoins }) {
		ports = append([]network.OpenPort{
			{Use: network.ForNodes, Protocol: "TCP", Port: o.Port}, {Use: network.ForNodes, Protocol: "UDP", Port: o.Port},
		}, ports...)
	} else { // a node that is alone needs no ports for others
		ports = slices.DeleteFunc(slices.Clone(ports), func(p network.OpenPort) bool { return p.Use == network.ForNodes })
	}
	for _, p := range ports {
		own, from := o.Exposure.Address, netip.Addr{}
		switch {
		case p.Use == network.Published && !o.Subnet.Contains(p.Pod.Addr()):
			continue
		case p.HostIP.IsValid():
			own = p.HostIP
		case p.Use == network.ForNodes && s.toPeer.IsValid():
			own, from = s.toPeer, s.peer.Address
		}
		l, found := s.lanOf(own)
		if !found || own.IsLoopback() {
			continue
		}
		if _, held := s.linkOf(own); !held { // a floating address that may come here; the firewall should be ready for that
			own = l.address.Addr()
		}
		if !from.IsValid() {
			from = s.neighbourOn(l)
		}
		all = append(all, path{port: p, packets: []packet{{l.device, from, netip.AddrPortFrom(own, p.Port), p.Protocol}}})
	}
	return all[:min(len(all), pathsMax)]
}

// podPaths is empty while the node has no pods: Podman makes the bridge for the first one.
func podPaths(place network.Place, o *network.Overlay, s *surroundings) []path {
	const https, dns = 443, 53
	gateway, pod := network.Gateway(o.Subnet), somePod(o.Subnet)
	if _, found := s.linkOf(gateway); !found {
		return nil
	}
	fromPod := func(to netip.Addr) packet { return packet{network.Bridge, pod, netip.AddrPortFrom(to, https), "TCP"} }
	out := []packet{fromPod(stranger)}
	if l, found := s.linkOf(o.Exposure.Address); found {
		out = append(out, fromPod(s.neighbourOn(l)))
	}
	all := []path{
		{what: "from pods to DNS", packets: []packet{{network.Bridge, pod, netip.AddrPortFrom(place.DNS(), dns), "UDP"}}},
		{what: "from pods to Services", packets: []packet{{network.Bridge, pod, netip.AddrPortFrom(place.DNS(), dns), "TCP"}}},
		{what: "from pods to the outside", packets: out},
		{what: "from this host to its pods", packets: []packet{{"", gateway, netip.AddrPortFrom(pod, https), "TCP"}}},
	}
	if far := s.peer.Subnet; far.IsValid() {
		all = append(all,
			path{what: "from pods to those of other nodes", packets: []packet{fromPod(somePod(far))}},
			path{what: "from other nodes' pods to those here", packets: []packet{{network.Tunnel, somePod(far), netip.AddrPortFrom(pod, https), "TCP"}}})
	}
	return all
}
