package services

import (
	"net/netip"
	"slices"

	"holon/crdt/state"
	"holon/node/network"
)

// balance grants what is due, and has the Services shown again whose place outside the cluster has changed. A node that is catching
// up grants nothing: it may not have heard yet who has a port.
func (c *Controller) balance() {
	b := &c.balancer
	replanned := b.replan(c.changed)
	if len(b.due) > 0 && c.told && c.roster.Settled() && !c.env.Records.Pulling() {
		b.grantDue(c.roster.TurnDelay())
		replanned = b.replan(c.changed) || replanned
	}
	if replanned {
		for key := range c.written { // see leadsBack
			c.changed[key] = true
		}
	}
}

// open tells a data path where a Service answers clients outside the cluster.
func (o *outcome) open(s *state.Service, told *network.Service) {
	if o.inForce.Empty() {
		return
	}
	told.Floating, told.Sources = o.inForce.Floating(), s.Wish.Sources
	for i := range told.Ports {
		told.Ports[i].OnNodes = o.inForce.OnNodes && told.Ports[i].Protocol != "SCTP"
	}
}

var assigning = state.Verdict{Reason: "Assigning", Message: "it is about to get an address"}

// outside is what the status of a Service says of that. It lists only addresses that answer.
func (b *balancer) outside(s *state.Service, told *network.Service) state.Outside {
	o := b.outcomes[s.Key]
	out, has := state.Outside{Balancer: o.plan.Balancer, External: o.plan.External}, &o.inForce
	for _, a := range has.Addresses {
		out.Addresses = append(out.Addresses, a.String())
	}
	if has.OnNodes {
		if out.Addresses = append(out.Addresses, b.given.answering(told)...); len(out.Addresses) == 0 {
			out.Balancer = state.Verdict{Reason: "NoNode", Message: "no node answers for it on its own addresses: " +
				"their hosts use one of its ports, or they do not run as root; see 'holon status', or add a floating address with 'holon address add ADDRESS'"}
		}
	}
	if out.Balancer.Met && (!slices.Equal(has.Addresses, o.plan.Grant.Addresses) || has.OnNodes != o.plan.Grant.OnNodes) {
		out.Balancer = assigning
	}
	if out.External.Met && !slices.Equal(has.External, o.plan.Grant.External) {
		out.External = assigning
	}
	return out
}

// answering lists the addresses of the nodes in reach that answer for a Service. With externalTrafficPolicy Local those are the ones
// with a ready pod, as soon as there is any.
func (g *given) answering(s *network.Service) []string {
	serving := map[string]bool{}
	for i := range s.Endpoints {
		if e := &s.Endpoints[i]; s.ExternalLocal && e.Ready {
			serving[e.Node] = true
		}
	}
	var all []string
	for name, f := range g.nodes {
		if f.live && f.Able && f.ip != "" && !slices.Contains(f.Withheld, s.Namespace+"/"+s.Name) && (len(serving) == 0 || serving[name]) {
			all = append(all, f.ip)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// listed reports whether a Service without a selector has a port at a floating address or, given the zero address, on the nodes.
func (b *balancer) listed(at netip.Addr, port int32) bool {
	return slices.ContainsFunc(b.current().At(at, port), func(s *state.Service) bool { return !s.Selecting() })
}
