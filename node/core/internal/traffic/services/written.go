package services

import (
	"net/netip"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
)

// ReadEndpoints takes changed Endpoints or a changed EndpointSlice that a user wrote.
func (c *Controller) ReadEndpoints(key state.Key, rec *crdt.Record) error {
	b, err := state.DecodeBacking(key, rec)
	if err != nil {
		return err
	}
	if before, there := c.about[key]; there {
		c.changed[before] = true
		step.DeleteIn(c.written, before, key)
		delete(c.about, key)
		if b != nil && b.Service != before {
			step.DeleteIn(c.shown, before, key) // it is not taken back, as it is shown beside another one
		}
	}
	if b != nil {
		c.changed[b.Service], c.about[key] = true, b.Service
		step.SetIn(c.written, b.Service, key, b)
	}
	return nil
}

// writtenBehind are the endpoints that users wrote for a Service without a selector.
func (c *Controller) writtenBehind(s *state.Service) (all []state.Endpoint) {
	written := c.written[s.Key]
	for _, key := range step.SortedKeys(written) {
		for _, e := range written[key].Endpoints(s.Spec.Ports) {
			if !c.leadsBack(&e) {
				all = append(all, e)
			}
		}
	}
	return all
}

// leadsBack reports whether an endpoint is another Service, or may be the same: one that leads to itself
// would connect for ever. Kubernetes does not carry connections to addresses of Services, either.
func (c *Controller) leadsBack(e *state.Endpoint) bool {
	if c.cfg.ServiceRange.Contains(e.Address) || c.env.Host.Network.Local.Contains(e.Address) {
		return true
	}
	return slices.ContainsFunc(e.Ports, func(port int32) bool {
		to := c.Service(c.table.Ports.By(port))
		onNodes := to != nil && !to.Selecting() || c.balancer.listed(netip.Addr{}, port)
		return onNodes && c.isNode(e.Address) || c.balancer.listed(e.Address, port)
	})
}

// isNode reports whether a node has said that it has an address.
func (c *Controller) isNode(a netip.Addr) bool {
	for name := range c.roster.Names() {
		if status := c.statuses.Of(name); status != nil && status.HostIP == a.String() {
			return true
		}
	}
	return false
}

// facesBehind are the objects that follow from what is behind a Service.
func (c *Controller) facesBehind(s *state.Service, endpoints []state.Endpoint) map[state.Key]map[string]any {
	if !s.Selecting() {
		_, namespace, name := s.Key.Split()
		if b := c.written[s.Key][state.MakeKey(state.Endpoints, namespace, name)]; b != nil {
			return s.Mirror(b)
		}
		return nil
	}
	return derivedFaces(s, endpoints)
}

func derivedFaces(s *state.Service, endpoints []state.Endpoint) map[state.Key]map[string]any {
	faces := s.EndpointSlices(endpoints)
	key, value := state.EndpointsFace(s, endpoints)
	faces[key] = value
	return faces
}

// showBehind shows what users wrote about a Service, and what is derived, which wins.
func (c *Controller) showBehind(service state.Key, derived map[state.Key]map[string]any) {
	now := map[state.Key]show.Derived{}
	for key, b := range c.written[service] {
		now[key] = show.Derived{Key: key, Value: c.env.Kinds.Of(key).WithMeta(key, b.UID.String(), b.Object), Token: c.env.Token(key)}
	}
	for key, value := range derived {
		now[key] = show.Derived{Key: key, Value: value}
	}
	for _, key := range step.SortedKeys(c.shown[service]) {
		if _, still := now[key]; !still {
			c.board.Retract(key)
		}
	}
	delete(c.shown, service)
	for _, key := range step.SortedKeys(now) {
		step.SetIn(c.shown, service, key, true)
		c.board.Publish(key, now[key].Value, now[key].Token)
	}
}
