package services

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/allot"
	"holon/node/core/internal/step"
)

// allocateDue gives Services what they lack. Nodes take turns by name, so that
// mostly one of them does.
func (c *Controller) allocateDue() {
	a := &c.table
	if len(a.Due) == 0 || !c.roster.Settled() {
		return
	}
	turn := c.roster.TurnDelay()
	for _, key := range step.SortedKeys(a.Due) {
		s := c.Service(key)
		if s == nil {
			delete(a.Due, key)
			continue
		}
		if c.awaitsRange(s) {
			continue
		}
		next := c.allot(s)
		if allot.Same(&next, &s.Given) {
			delete(a.Due, key)
			continue
		}
		if a.Due[key] == 0 {
			a.Due[key] = c.env.Now
		}
		if c.env.Now < a.Due[key]+turn {
			c.env.Wake(a.Due[key] + turn)
			continue
		}
		if !s.Given.Address.IsValid() && next.Address.IsValid() && !s.Lasts { // this version gives one with the Service itself
			c.env.Info(key, "ClusterIPAllocated", "its address is %s from now on, whichever one an earlier version has shown", next.Address)
		}
		c.allocate(s, next)
	}
}

// rangeOf is where a Service is to have its address. Nodes that were started with different ranges would move it back and forth
// for ever: so it stays while one in reach has that range, and a new one is from the range of the oldest of them.
func (c *Controller) rangeOf(s *state.Service) netip.Prefix {
	within := c.cfg.ServiceRange
	oldest, member := c.roster.Member(c.env.Node)
	if !member || within.Contains(s.Given.Address) {
		return within
	}
	for _, name := range c.roster.LiveNodes() {
		b, _ := c.roster.Member(name)
		switch status := c.statuses.Of(name); {
		case status == nil || name == c.env.Node:
		case status.ServiceRange().Contains(s.Given.Address):
			return status.ServiceRange()
		case b.Born.Compare(oldest.Born) < 0:
			within, oldest = status.ServiceRange(), b
		}
	}
	return within
}

// awaitsRange reports whether the address of a Service may be in the range of a node that has not been heard. A node that was given
// the wrong one moves nothing while it is cut off.
func (c *Controller) awaitsRange(s *state.Service) bool {
	if !s.Given.Address.IsValid() || c.rangeOf(s).Contains(s.Given.Address) {
		return false
	}
	view := c.plan.View()
	unheard := func(name string) bool { return name != c.env.Node && !c.statuses.Fresh(name) }
	return view == nil || !view.Majority || slices.ContainsFunc(c.roster.LiveNodes(), unheard)
}

// AllocateNow gives a Service that was made or changed here what it lacks, so that whoever asked sees it at once.
func (c *Controller) AllocateNow(key state.Key) {
	if s := c.Service(key); s != nil && !c.awaitsRange(s) {
		if next := c.allot(s); !allot.Same(&next, &s.Given) {
			c.allocate(s, next)
		}
	}
	c.balancer.grantNow(key)
}

// allot says what a Service is to have.
func (c *Controller) allot(s *state.Service) state.Allocation {
	if c.env.Ablate == step.AllotRule {
		s = &state.Service{Key: s.Key, Spec: s.Spec}
	}
	return c.table.Allot(s, c.rangeOf(s))
}

func (c *Controller) allocate(s *state.Service, next state.Allocation) {
	a, was := &c.table, s.Given
	if err := c.env.Set(s.Key, s.UID, map[string][]byte{s.AllocationRegister(): state.EncodeRegister(next)}); err != nil {
		c.env.Warn(s.Key, "NotWritten", "cannot store the Service's address: %v", err)
		a.Due[s.Key] = c.env.Now + c.cfg.RankDelay
		return
	}
	if was.Address.IsValid() && was.Address != next.Address {
		c.env.Warn(s.Key, "ClusterIPReallocated", "its address is %s now: %s belongs to %s, or is not in the cluster's range %s",
			next.Address, was.Address, a.Addresses.By(was.Address), c.cfg.ServiceRange)
	}
	for _, port := range s.Spec.Ports {
		switch before, now := was.NodePorts[state.PortName(&port)], next.NodePorts[state.PortName(&port)]; {
		case now == 0 && next.NodePorts != nil:
			c.env.Warn(s.Key, "NodePortTaken", "%s has no node port: %d belongs to %s", portWords(&port), port.NodePort, a.Ports.By(port.NodePort))
		case before != 0 && before != now && now != 0:
			c.env.Warn(s.Key, "NodePortReallocated", "the node port of %s is %d now, and was %d", portWords(&port), now, before)
		}
	}
}

func portWords(p *corev1.ServicePort) string {
	if p.Name != "" {
		return p.Name
	}
	return state.PortName(p)
}
