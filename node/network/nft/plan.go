package nft

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"holon/node/network"
)

// backendsMax bounds the pods of one Service port in the kernel, and with that the size of a transaction.
const backendsMax = 128

// An addrPort is an IPv4 address and a port as nftables concatenates them: each takes four bytes.
type addrPort [8]byte

func addrPortOf(a netip.Addr, port int32) (at addrPort) {
	*(*[4]byte)(at[:]) = a.As4()
	binary.BigEndian.PutUint16(at[4:], uint16(port))
	return at
}

func (at addrPort) addr() netip.Addr { return netip.AddrFrom4([4]byte(at[:4])) }

// A plan has the pods to which the kernel sends the connections of each TCP port. A port without any is left to the proxy.
type plan map[addrPort]choice

type choice struct {
	pods []addrPort
	sole bool // the proxy would have no other pod to try
}

func (c choice) equal(o choice) bool { return c.sole == o.sole && slices.Equal(c.pods, o.pods) }

// A scope selects the Services that are looked at, by their address on this node.
type scope func(netip.Addr) bool

func everywhere(netip.Addr) bool { return true }

// touchedBy selects the addresses that the Services of an update have before or after it.
func touchedBy(u *network.Update, before network.Services) scope {
	touched := map[netip.Addr]bool{}
	for i := range u.Services {
		s := &u.Services[i]
		touched[u.Place.Here(s.Address)] = true
		if old := before[[2]string{s.Namespace, s.Name}]; old != nil {
			touched[u.Place.Here(old.Address)] = true
		}
	}
	return func(a netip.Addr) bool { return touched[a] }
}

// planFor leaves out node ports: translated, they would get around the host's rules for incoming connections.
func planFor(place network.Place, services network.Services, in scope, reaches func(*network.Endpoint) bool) plan {
	p := plan{}
	for _, s := range services {
		here := place.Here(s.Address)
		if !here.IsValid() || !in(here) || here == place.DNS() {
			continue
		}
		for i, port := range s.Ports {
			if port.Protocol != "TCP" {
				continue
			}
			at := addrPortOf(here, port.Port)
			if _, contested := p[at]; contested { // after a split, until one of the Services has moved
				p[at] = choice{}
			} else {
				p[at] = choice{backends(s, i, reaches), s.Candidates(i, false) == 1}
			}
		}
	}
	return p
}

// backends lists all pods of the first choice or none, because a part of them would get the load of all.
func backends(s *network.Service, port int, reaches func(*network.Endpoint) bool) []addrPort {
	if s.Affinity != 0 {
		return nil
	}
	pods := make([]addrPort, 0, min(len(s.Endpoints), backendsMax))
	for e := range s.FirstChoice(port) {
		// Nothing probes an endpoint that is not a pod. It may be down for long, and the proxy passes over it faster.
		if e.Pod == "" || !e.Address.Is4() || !reaches(e) || len(pods) == backendsMax {
			return nil
		}
		if len(pods) > 0 && pods[0].addr().IsLoopback() != e.Address.IsLoopback() {
			return nil // not every client reaches both kinds
		}
		pods = append(pods, addrPortOf(e.Address, e.Ports[port]))
	}
	return pods
}

// changes lists the ports that lead elsewhere in the next plan for a scope.
func (p plan) changes(next plan, in scope) (ports []addrPort) {
	for at, to := range next {
		if !p[at].equal(to) {
			ports = append(ports, at)
		}
	}
	for at := range p {
		if _, stays := next[at]; !stays && in(at.addr()) {
			ports = append(ports, at)
		}
	}
	return ports
}

// translated counts the ports that are not left to the proxy.
func (p plan) translated() (n int) {
	for _, to := range p {
		n += min(len(to.pods), 1)
	}
	return n
}
