package network

import (
	"cmp"
	"iter"
	"math"
	"net/netip"
	"slices"
)

// Near is how close a pod is to the node that hears of it.
type Near uint8

// The distances, the greatest first.
const (
	Elsewhere Near = iota
	SameZone
	SameNode
)

// Asker is who wants a connection, and how it came.
type Asker struct {
	Client   netip.Addr // zero: nobody whose connections belong together
	Last     string     // what Sessions say of the client
	NodePort bool       // it came to a port of the node, not to the Service's address
	Turn     uint32     // spreads connections over the pods
}

// Target is where a connection may go.
type Target struct {
	netip.AddrPort
	Far            string // the node that reaches it; empty: this one does
	Namespace, Pod string
	UDP            bool
	From           Party      // the client, see Judge.Filter
	As             netip.Addr // the source address that the pod is to see; zero: one of its node's
}

// Network is what a dialer calls the way there.
func (t *Target) Network() string {
	if t.UDP {
		return "udp"
	}
	return "tcp"
}

// name tells the pods of one Service apart. Addresses do not: host processes share those of their node.
func (t *Target) name() string {
	if t.Pod == "" {
		return t.Addr().String()
	}
	return t.Pod
}

// Choose lists the endpoints to which a connection to the i-th port may go, the best first: those that are ready, the
// nearest of them first if the Service wants that, then those on suspected nodes, then those that end and may still serve.
func (s *Service) Choose(port int, by Asker) []Target {
	var ready [SameNode + 1][]Target
	var suspect, ending []Target
	local := s.InternalLocal && !by.NodePort || s.ExternalLocal && by.NodePort
	for i := range s.Endpoints {
		e := &s.Endpoints[i]
		if !e.serves(port, local) {
			continue
		}
		to := Target{AddrPort: netip.AddrPortFrom(e.Address, uint16(e.Ports[port])), Namespace: s.Namespace, Pod: e.Pod}
		if e.Far {
			to.Far = e.Node
		}
		to.UDP = port < len(s.Ports) && s.Ports[port].Protocol == "UDP"
		switch near := min(e.Near, s.Prefer, SameNode); {
		case e.Ready && e.Suspect && s.Affinity == 0: // a false suspicion must not take a client from its pod
			suspect = append(suspect, to)
		case e.Ready:
			ready[near] = append(ready[near], to)
		case e.Ending:
			ending = append(ending, to)
		}
	}
	var all []Target
	for _, group := range [][]Target{ready[SameNode], ready[SameZone], ready[Elsewhere], suspect, ending} {
		all = append(all, s.order(group, &by)...)
	}
	return all
}

// FirstChoice yields the ready endpoints that Choose puts first, in turn, for connections to the Service's address.
func (s *Service) FirstChoice(port int) iter.Seq[*Endpoint] {
	return func(yield func(*Endpoint) bool) {
		nearest := Elsewhere
		for i := range s.Endpoints {
			if e := &s.Endpoints[i]; e.Ready && e.serves(port, s.InternalLocal) {
				nearest = max(nearest, min(e.Near, s.Prefer))
			}
		}
		for i := range s.Endpoints {
			if e := &s.Endpoints[i]; e.Ready && e.serves(port, s.InternalLocal) && e.Near >= nearest && !yield(e) {
				return
			}
		}
	}
}

// Candidates counts the endpoints that Choose lists.
func (s *Service) Candidates(port int, nodePort bool) (n int) {
	local := s.InternalLocal && !nodePort || s.ExternalLocal && nodePort
	for i := range s.Endpoints {
		if e := &s.Endpoints[i]; (e.Ready || e.Ending) && e.serves(port, local) {
			n++
		}
	}
	return n
}

// serves reports whether the endpoint has the i-th port, and is on this node if it has to be.
func (e *Endpoint) serves(port int, local bool) bool {
	return port < len(e.Ports) && e.Ports[port] != 0 && (!local || e.Near == SameNode)
}

// order begins with the pod that is to get the connection.
func (s *Service) order(pods []Target, by *Asker) []Target {
	if s.Affinity == 0 || !by.Client.IsValid() {
		return rotate(pods, by.Turn)
	}
	client := by.Client.As16()
	weights := make(map[string]uint64, len(pods))
	for i := range pods {
		name := pods[i].name()
		if weights[name] = weight(client, name); name == by.Last {
			weights[name] = math.MaxUint64
		}
	}
	slices.SortStableFunc(pods, func(a, b Target) int { return cmp.Compare(weights[b.name()], weights[a.name()]) })
	return pods
}

// weight makes all nodes send a client to the same pod, and few clients move when pods come and go: it is a rendezvous
// hash, FNV-1a with the finalizer of splitmix64, without which nearby addresses get nearby weights.
func weight(client [16]byte, pod string) uint64 {
	h := uint64(14695981039346656037)
	add := func(b byte) { h = (h ^ uint64(b)) * 1099511628211 }
	for _, b := range client {
		add(b)
	}
	for i := range len(pod) {
		add(pod[i])
	}
	h ^= h >> 30
	h *= 0xbf58476d1ce4e5b9
	h ^= h >> 27
	h *= 0x94d049bb133111eb
	return h ^ h>>31
}

func rotate(list []Target, turn uint32) []Target {
	if len(list) == 0 {
		return nil
	}
	first := int(turn % uint32(len(list)))
	return slices.Concat(list[first:], list[:first])
}
