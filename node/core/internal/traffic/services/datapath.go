package services

import (
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/carried"
	"holon/node/core/internal/step"
	"holon/node/network"
	"holon/p2p/swim"
)

// tellServices has the data path hear what is new. One that went on while this node was down knows
// more than a node that has just booted: it hears nothing until that knows as much.
func (c *Controller) tellServices() {
	switch {
	case c.told && len(c.news) == 0, !c.told && !c.informed():
		return
	case c.told:
		c.out = &network.Update{Services: c.news}
	default:
		all := &network.Update{Whole: true}
		for _, namespace := range step.SortedKeys(c.byName) {
			for _, name := range step.SortedKeys(c.byName[namespace]) {
				all.Services = append(all.Services, c.byName[namespace][name].told)
			}
		}
		if c.api.Name != "" {
			all.Services = append(all.Services, c.api)
		}
		c.out, c.told = all, true
	}
	c.news = nil
}

// informed reports whether this node has heard what runs here and on all others in reach, or has waited
// for long enough.
func (c *Controller) informed() bool {
	if c.statuses.Own().Seq == 0 {
		return false // its own pods are shown from its status, which Runner.SettlesAt holds back for a bounded time
	}
	if until := c.env.Booted + 2*c.roster.BootGrace(); c.env.Now < until {
		c.env.Wake(until)
		for name := range c.roster.Names() {
			if name != c.env.Node && c.roster.Live(name) && !c.statuses.Fresh(name) {
				return false
			}
		}
		return c.roster.Settled() && c.podsListed && len(c.delayed) == 0
	}
	return true
}

// tellOverlay has the data path hear of the pod network if that has changed.
func (c *Controller) tellOverlay() {
	if !c.overlayDue {
		return
	}
	now := c.roster.Subnets.Overlay()
	if now == nil {
		return
	}
	c.overlayDue = false
	c.quieten(now.Peers)
	if c.overlay != nil && now.Subnet == c.overlay.Subnet && slices.Equal(now.Peers, c.overlay.Peers) {
		return
	}
	if c.out == nil {
		c.out = &network.Update{}
	}
	c.overlay, c.out.Overlay = now, now
}

// quieten marks the tunnels on which both ends spare their beats. A peer that has not been heard yet probably has this node's profile.
func (c *Controller) quieten(peers []network.Peer) {
	if !c.roster.Sparing() || !c.catalog.Follows(defaults.QuietTunnels) {
		return
	}
	for i := range peers {
		s := c.statuses.Of(peers[i].Node)
		peers[i].Quiet = s == nil || s.Profile == c.statuses.Own().Profile
	}
}

// InNamespace lists the Services of a namespace that have addresses, as pods of this node reach them.
func (c *Controller) InNamespace(namespace string) (here []network.Service) {
	of := c.byName[namespace]
	for _, name := range step.SortedKeys(of) {
		if of[name].Service == nil || !of[name].WantsAddress() {
			continue
		}
		if s := carried.Service(of[name].Service, nil); c.env.Host.Network.Here(s.Address).IsValid() {
			s.Address = c.env.Host.Network.Here(s.Address)
			here = append(here, s)
		}
	}
	return here
}

// Lasting lists the Services of a namespace that have lasting addresses, as pods of this node reach them.
func (c *Controller) Lasting(namespace string) (here []network.Service) {
	of := c.byName[namespace]
	for _, name := range step.SortedKeys(of) {
		if of[name].Service != nil && of[name].Lasts {
			s := carried.Service(of[name].Service, nil)
			s.Lasting = c.env.Host.Network.Here(s.Lasting)
			here = append(here, s)
		}
	}
	return here
}

// far reports whether connections to a pod go through its node: it is in a network of that
// host. Nodes that share this host share that, too. What is no pod is reached by any.
func (c *Controller) far(e *network.Endpoint) bool {
	if e.Pod == "" || e.Node == "" || e.Node == c.env.Node || c.env.Host.Network.Local != c.env.Host.Network.Range {
		return false
	}
	status := c.statuses.Of(e.Node)
	return status == nil || status.HostIP != e.Address.String()
}

// routed reports whether pods of this node reach one of another host by its address.
func (c *Controller) routed(e *network.Endpoint) bool {
	return e.Far && c.roster.Subnets.Routes(e.Node, e.Address)
}

// near is how close the pods of a node are to this one. Zones count only for who prefers some pods to others: nobody
// else has to hear that a node is in another one now.
func (c *Controller) near(node string, prefer network.Near) network.Near {
	if node == c.env.Node {
		return network.SameNode
	}
	if here := c.catalog.Zone(c.env.Node); prefer != network.Elsewhere && here != "" && here == c.catalog.Zone(node) {
		return network.SameZone
	}
	return network.Elsewhere
}

// rezone has all Services looked at again for which zones count.
func (c *Controller) rezone() {
	for _, of := range c.byName {
		for _, s := range of {
			if s.Service != nil && carried.Prefers(&s.Spec) != network.Elsewhere {
				c.changed[s.Key] = true
			}
		}
	}
}

// reroute has those Services looked at again whose pods are reached in another way now: subnets may have other owners.
func (c *Controller) reroute() {
	rerouted := func(e network.Endpoint) bool { return e.Far != c.far(&e) || e.Routed != c.routed(&e) }
	for namespace, of := range c.byName {
		for name, s := range of {
			if slices.ContainsFunc(s.told.Endpoints, rerouted) {
				c.changed[state.MakeKey(state.Services, namespace, name)] = true
			}
		}
	}
}

// findSuspects has those Services looked at again that have pods on a node that is suspected now, or no longer. So new
// connections avoid a dead node a second or two before it is given up. Large Services are left out: telling the data path
// about them costs much, and few of their connections go to one node.
func (c *Controller) findSuspects() {
	if !c.suspectsDue {
		return
	}
	before := c.suspects
	c.suspects, c.suspectsDue = nil, false
	for name := range c.roster.Names() {
		if m, _ := c.roster.Member(name); m.State == swim.Suspect && name != c.env.Node {
			c.suspects = append(c.suspects, name)
		}
	}
	if slices.Sort(c.suspects); slices.Equal(before, c.suspects) {
		return
	}
	outdated := func(e network.Endpoint) bool { return e.Suspect != slices.Contains(c.suspects, e.Node) }
	for namespace, of := range c.byName {
		for name, s := range of {
			if len(s.told.Endpoints) <= paceMin && slices.ContainsFunc(s.told.Endpoints, outdated) {
				c.changed[state.MakeKey(state.Services, namespace, name)] = true
			}
		}
	}
}
