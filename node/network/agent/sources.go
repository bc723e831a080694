package agent

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"holon/node/network"
	"holon/node/network/internal/source"
	"holon/node/network/route"
)

// KeepsNeighbours reports whether a pod of this host can see the address of a client on its own bridge, through a Service.
func KeepsNeighbours() bool { return source.SeesBridges() }

// sources is an agent's part in showing pods the addresses of their clients.
type sources struct {
	kept  atomic.Pointer[network.Place] // see place
	able  bool                          // the kernel has passed the trial
	local network.Services              // those with ExternalLocal
}

// place is for source.Dial: zero while no address can be kept. Any goroutine may call it.
func (s *sources) place() *network.Place {
	if p := s.kept.Load(); p != nil {
		return p
	}
	return &network.Place{}
}

// apply says where pods will see the node's address though the client's is wanted. lacks is that of the doors.
func (s *sources) apply(u *network.Update, lacks error) (problems []network.Problem) {
	s.local.Learn(u)
	maps.DeleteFunc(s.local, func(_ [2]string, o *network.Service) bool { return !o.ExternalLocal })
	if lacks == nil && !s.able {
		lacks = route.CanDisguise()
		s.able = lacks == nil
	}
	if lacks != nil {
		if s.kept.Store(nil); len(s.local) == 0 && !u.Place.PodSources {
			return nil
		}
		return []network.Problem{{Sources: true, Text: fmt.Sprintf("pods see this node's address in place of their client's, "+
			"because the kernel cannot translate it (%v); use a kernel with nf_conntrack_netlink and nft_nat", lacks)}}
	}
	place := u.Place
	s.kept.Store(&place)
	for _, key := range slices.SortedFunc(maps.Keys(s.local), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		if text := hidesClients(s.local[key], &place); text != "" {
			problems = append(problems, network.Problem{Namespace: key[0], Name: key[1], Sources: true, Text: text})
		}
	}
	return problems
}

// hidesClients says why the pods of this node do not see who calls a Service from outside; empty: they do.
func hidesClients(s *network.Service, place *network.Place) string {
	if len(s.Floating) == 0 && !slices.ContainsFunc(s.Ports, func(p network.Port) bool { return p.NodePort != 0 || p.OnNodes }) {
		return ""
	}
	beyondHost := slices.ContainsFunc(place.Outside(), func(a netip.Addr) bool { return !a.IsLoopback() })
	for i := range s.Endpoints {
		switch e := &s.Endpoints[i]; {
		case e.Near != network.SameNode || e.Pod == "":
		case e.Address.Is6():
			return fmt.Sprintf("pod %s sees this node's address in place of its client's, because it has only an IPv6 address", e.Pod)
		case e.Address.IsLoopback() && beyondHost:
			return fmt.Sprintf("pod %s sees this node's address in place of its client's, because it is on loopback; "+
				"start the node without --pod-subnet", e.Pod)
		case slices.ContainsFunc(s.Floating, netip.Addr.Is6):
			return "its pods see this node's address in place of an IPv6 client's, because they have only IPv4"
		}
	}
	return ""
}
