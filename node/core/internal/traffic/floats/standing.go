package floats

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
	"holon/p2p/swim"
)

// node is one whose word counts now: it is in reach, and not even suspected.
type node struct {
	name   string
	says   *state.Floating
	broken bool // its data path does not work
	noDisk bool
	avoid  bool // it is cordoned, drained, shutting down, without a disk, or labelled to carry no load balancer
}

// candidate is a node that could hold an address.
type candidate struct {
	*node
	needed int    // Services that work only if the holder has one of their pods, and of which it has one
	served int    // all Services of which it has one
	luck   uint64 // spreads addresses over equal nodes, alike in every view
}

// better is negative if a must have the address rather than b. Only this moves an address from a working holder.
func better(a, b *candidate) int {
	return cmp.Or(cmp.Compare(b.needed, a.needed), cmp.Compare(step.Count(a.avoid), step.Count(b.avoid)))
}

// standing is how one address stands in this node's view.
type standing struct {
	address  netip.Addr
	services []*network.Service
	line     []*candidate // the best first
	holders  []*node      // more than one on different links, or for a moment
	sick     []*node      // they may be unable to hand it over
	seen     string       // a card that answers for it, according to a node that has asked
}

// survey looks at every address of every pool.
func (ad *Adviser) survey() map[netip.Addr]*standing {
	pools := ad.services.Pools()
	if len(pools) == 0 {
		return nil
	}
	all := map[netip.Addr]*standing{}
	for _, pool := range pools {
		for _, a := range pool.Addresses {
			if len(all) < state.FloatsMax { // both sides of a split may have filled the cluster
				all[a] = &standing{address: a}
			}
		}
	}
	for _, key := range step.SortedKeys(ad.balanced) {
		service := ad.services.Carried(key)
		if service == nil {
			continue
		}
		for _, a := range service.Floating {
			if s := all[a]; s != nil {
				s.services = append(s.services, service)
			}
		}
	}
	nodes := ad.nodes()
	for _, s := range all {
		s.lineUp(nodes)
	}
	return all
}

func (ad *Adviser) nodes() (nodes []*node) {
	for _, name := range ad.roster.LiveNodes() {
		member, _ := ad.roster.Member(name)
		status := ad.statuses.Of(name)
		if status == nil || !ad.statuses.Believed(name) || name != ad.env.Node && member.State == swim.Suspect {
			continue
		}
		object := ad.catalog.Node(name)
		_, excluded := object.Labels[corev1.LabelNodeExcludeBalancers]
		n := &node{name: name, says: &status.Floating, avoid: excluded || object.Unschedulable || object.Drain || status.Draining}
		for _, c := range status.Conditions {
			n.avoid = n.avoid || c.Reason == step.NodeShutdown || c.Reason == state.DiskFailure
			n.broken = n.broken || c.True && c.Type == string(corev1.NodeNetworkUnavailable)
			n.noDisk = n.noDisk || c.Reason == state.DiskFailure
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func (s *standing) lineUp(nodes []*node) {
	byName := map[string]*candidate{}
	for _, n := range nodes {
		if n.broken || n.noDisk {
			s.sick = append(s.sick, n)
		}
		if slices.Contains(n.says.Held, s.address) {
			s.holders = append(s.holders, n)
		}
		if at := slices.IndexFunc(n.says.Seen, func(o state.Sighting) bool { return o.Address == s.address }); at >= 0 && s.seen == "" {
			s.seen = n.says.Seen[at].MAC
		}
		if n.says.Reaches(s.address) && !n.broken {
			hash := sha256.Sum256(append(s.address.AsSlice(), n.name...))
			byName[n.name] = &candidate{node: n, luck: binary.BigEndian.Uint64(hash[:])}
			s.line = append(s.line, byName[n.name])
		}
	}
	for _, service := range s.services {
		counted := map[string]bool{}
		for i := range service.Endpoints {
			if e := &service.Endpoints[i]; e.Ready && byName[e.Node] != nil && !counted[e.Node] {
				counted[e.Node] = true
				byName[e.Node].served++
				byName[e.Node].needed += step.Count(service.ExternalLocal)
			}
		}
	}
	slices.SortStableFunc(s.line, func(a, b *candidate) int {
		return cmp.Or(better(a, b), cmp.Compare(b.served, a.served), cmp.Compare(b.luck, a.luck))
	})
}

func (s *standing) candidate(name string) *candidate {
	if at := slices.IndexFunc(s.line, func(c *candidate) bool { return c.name == name }); at >= 0 {
		return s.line[at]
	}
	return nil
}

// standbys are the line without the holders.
func (s *standing) standbys() []*candidate {
	return slices.DeleteFunc(slices.Clone(s.line), func(c *candidate) bool { return slices.Contains(s.holders, c.node) })
}

// displaced reports whether a holder should hand the address over.
func (s *standing) displaced(holder string) bool {
	own, next := s.candidate(holder), s.standbys()
	return len(next) > 0 && (own == nil || better(next[0], own) < 0)
}

func (s *standing) adviceFor(self string) network.Float {
	f, next := network.Float{Address: s.address}, s.standbys()
	if f.Turn = slices.IndexFunc(next, func(c *candidate) bool { return c.name == self }); f.Turn < 0 {
		f.Turn = len(next)
	}
	for _, h := range s.holders {
		switch {
		case h.name == self:
			f.Leave = s.displaced(self)
		case slices.Contains(h.says.Leaving, s.address):
			f.From = append(f.From, cardsOf(h.says)...)
		default:
			f.Vouched = true
		}
	}
	if f.Vouched {
		f.From = nil // somebody has taken it already
	}
	return f
}
