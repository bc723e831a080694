package core

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sort"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/allot"
	"holon/node/core/carried"
	"holon/node/network"
)

// services are the Services of this view, by namespace and name.
type services struct {
	allot.Table
	backings
	byName  map[string]map[string]*service
	changed map[state.Key]bool    // since the last time that they were shown
	news    []network.Service     // that the data path has not heard yet
	told    bool                  // it has heard of all since this node booted
	api     network.Service       // see serveAPI
	apiNext Instant               // see apiPaceMin
	servers map[string]apiServer  // by node
	delayed map[state.Key]Instant // changed, and shown at that time; see paceMin
}

// service is a Service and the pods behind it, kept by workload, so that a change of one
// costs no look at the others. It is up to date when derive is through.
type service struct {
	*state.Service
	parts map[crdt.UID][]state.Endpoint // of the workloads that it selects; nil: not looked yet
	told  network.Service               // what the data path knows of it
	next  Instant                       // pods that begin to serve are not shown before
}

func newServices() services {
	return services{
		Table: allot.New(), backings: newBackings(), byName: map[string]map[string]*service{}, changed: map[state.Key]bool{},
		servers: map[string]apiServer{}, delayed: map[state.Key]Instant{},
	}
}

// A Service is shown, and sent to the data path, with all of its endpoints. So one with more than paceMin of them takes in new pods
// in batches, with a pause that grows with its size. A pod that stops serving never waits.
const (
	paceMin         = 100
	pacePerEndpoint = time.Millisecond
	paceMax         = time.Second
)

// of is the Service of a key; nil: there is none.
func (x *services) of(key state.Key) *state.Service {
	_, namespace, name := key.Split()
	if s := x.byName[namespace][name]; s != nil {
		return s.Service
	}
	return nil
}

func (x *index) reindexService(key state.Key, rec *crdt.Record) error {
	s, err := state.DecodeService(key, rec)
	if err != nil {
		return err
	}
	x.services.put(key, s)
	return nil
}

// put takes over a Service; nil if it is gone.
func (x *services) put(key state.Key, s *state.Service) {
	_, namespace, name := key.Split()
	before := x.byName[namespace][name]
	if x.changed[key] = true; s == nil && before == nil {
		return
	}
	next := &service{Service: s}
	x.Follow(x.of(key), s)
	if before != nil {
		next.told = before.told
	}
	setPart(x.byName, namespace, name, next) // one that is gone stays until that is shown
}

// leadTo reports whether a pod is behind a Service.
func (x *services) leadTo(w *state.Workload, pod string) bool {
	for _, s := range x.byName[w.Namespace] {
		if slices.ContainsFunc(s.parts[w.UID], func(e state.Endpoint) bool { return e.Pod == pod }) {
			return true
		}
	}
	return false
}

// serve takes over which pods of a workload, as they are shown, are behind Services; w is
// nil if it is gone.
func (c *Core) serve(uid crdt.UID, w *state.Workload, pods []state.PodFace) {
	x := &c.index.services
	for namespace, of := range x.byName {
		if w != nil && w.Namespace != namespace {
			continue
		}
		for _, s := range of {
			if s.parts != nil && s.weigh(uid, pods) {
				x.changed[s.Key] = true
			}
		}
	}
}

// serveSlot is serve for the pods of one slot.
func (c *Core) serveSlot(w *state.Workload, index state.SlotIndex, pods []state.PodFace) {
	x := &c.index.services
	for _, s := range x.byName[w.Namespace] {
		if s.parts == nil {
			continue
		}
		part := s.parts[w.UID]
		from := sort.Search(len(part), func(i int) bool { return part[i].Slot >= index })
		to := sort.Search(len(part), func(i int) bool { return part[i].Slot > index })
		if now := s.behind(pods); !sameEndpoints(part[from:to], now) {
			if c.now >= s.next || slices.ContainsFunc(part[from:to], func(e state.Endpoint) bool { return e.Ready }) {
				x.changed[s.Key] = true
			} else {
				x.delayed[s.Key] = s.next
				c.wake(s.next)
			}
			if s.parts[w.UID] = slices.Replace(part, from, to, now...); len(s.parts[w.UID]) == 0 {
				delete(s.parts, w.UID)
			}
		}
	}
}

// behind lists those of some pods that are behind the Service, by slot.
func (s *service) behind(pods []state.PodFace) (endpoints []state.Endpoint) {
	for i := range pods {
		if e, is := s.Endpoint(&pods[i]); is {
			e.Freeze()
			endpoints = append(endpoints, e)
		}
	}
	slices.SortStableFunc(endpoints, func(a, b state.Endpoint) int { return cmp.Compare(a.Slot, b.Slot) })
	return endpoints
}

// weigh reports whether what is behind the Service of a workload has changed.
func (s *service) weigh(uid crdt.UID, pods []state.PodFace) bool {
	now := s.behind(pods)
	before := s.parts[uid]
	if s.parts[uid] = now; len(now) == 0 {
		delete(s.parts, uid)
	}
	return !sameEndpoints(before, now)
}

func sameEndpoints(a, b []state.Endpoint) bool {
	return slices.EqualFunc(a, b, func(a, b state.Endpoint) bool { return a.Equal(&b) })
}

// tickServices has those Services shown whose pause is over.
func (c *Core) tickServices() {
	x := &c.index.services
	for key, at := range x.delayed {
		if c.now < at {
			c.wake(at)
			continue
		}
		x.changed[key] = true
		c.changed(aView)
	}
}

// deriveServices shows what differs, after the workloads were derived.
func (c *Core) deriveServices() {
	if c.todo.has(toShowAll) { // where an address that somebody wrote leads depends on the nodes
		for key := range c.index.services.written {
			c.index.services.changed[key] = true
		}
	}
	for _, key := range sortedKeys(c.index.services.changed) {
		c.deriveService(key)
	}
	clear(c.index.services.changed)
}

func (c *Core) deriveService(key state.Key) {
	delete(c.index.services.delayed, key)
	_, namespace, name := key.Split()
	s := c.index.services.byName[namespace][name]
	if s == nil {
		if key == apiKey {
			c.showAPI()
		} else {
			c.showBehind(key, nil)
		}
		return
	}
	var made map[state.Key]map[string]any
	told := network.Service{Namespace: namespace, Name: name, Gone: true}
	if s.Service == nil {
		dropPart(c.index.services.byName, namespace, name)
		c.takeBack(key)
	} else {
		if s.parts == nil {
			c.lookBehind(s)
		}
		token := c.replica.Stored(key).Token()
		if !c.derived.shownAs(key, token) {
			c.publish(key, state.ServiceFace(s.Service, s.Given.Address), token)
		}
		endpoints := s.endpoints()
		if len(endpoints) > paceMin {
			s.next = c.now + min(time.Duration(len(endpoints))*pacePerEndpoint, paceMax)
		}
		if !s.Selecting() {
			endpoints = c.writtenBehind(s.Service)
		}
		made, told = c.facesBehind(s.Service, endpoints), carried.Service(s.Service, endpoints)
		for i := range told.Endpoints {
			told.Endpoints[i].Far = c.far(&told.Endpoints[i])
			told.Endpoints[i].Routed = c.routed(&told.Endpoints[i])
			told.Endpoints[i].Near = c.near(told.Endpoints[i].Node, told.Prefer)
		}
	}
	if key == apiKey {
		c.index.services.api = network.Service{} // it is shown instead, or is not any more
	}
	if !told.Equal(&s.told) {
		s.told = told
		c.index.services.news = append(c.index.services.news, told)
	}
	c.showBehind(key, made)
}

// tellServices has the data path hear what is new. One that went on while this node was down knows
// more than a node that has just booted: it hears nothing until that knows as much.
func (c *Core) tellServices() {
	x := &c.index.services
	switch {
	case x.told && len(x.news) == 0, !x.told && !c.informed():
		return
	case x.told:
		c.out.Services = &network.Update{Services: x.news}
	default:
		all := &network.Update{Whole: true}
		for _, namespace := range sortedKeys(x.byName) {
			for _, name := range sortedKeys(x.byName[namespace]) {
				all.Services = append(all.Services, x.byName[namespace][name].told)
			}
		}
		if x.api.Name != "" {
			all.Services = append(all.Services, x.api)
		}
		c.out.Services, x.told = all, true
	}
	x.news = nil
}

// informed reports whether this node has heard what runs here and on all others in reach, or has waited
// for long enough.
func (c *Core) informed() bool {
	if c.status.own.Seq == 0 {
		return false // its own pods are shown from its status, which settlesAt holds back for a bounded time
	}
	if until := c.booted + 2*c.bootGrace(); c.now < until {
		c.wake(until)
		for name := range c.members.byName {
			if name != c.cfg.Node && c.live(name) && !c.status.fresh[name] {
				return false
			}
		}
		return c.settled() && c.runner.lastSeen != 0 && len(c.index.services.delayed) == 0
	}
	return true
}

// servicesHere are the Services of a namespace that have addresses, as pods of this node reach them.
func (c *Core) servicesHere(namespace string) (here []network.Service) {
	of := c.index.services.byName[namespace]
	for _, name := range sortedKeys(of) {
		if of[name].Service == nil || !of[name].WantsAddress() {
			continue
		}
		if s := carried.Service(of[name].Service, nil); c.host.Network.Here(s.Address).IsValid() {
			s.Address = c.host.Network.Here(s.Address)
			here = append(here, s)
		}
	}
	return here
}

// far reports whether connections to a pod go through its node: it is in a network of that
// host. Nodes that share this host share that, too. What is no pod is reached by any.
func (c *Core) far(e *network.Endpoint) bool {
	if e.Pod == "" || e.Node == "" || e.Node == c.cfg.Node || c.host.Network.Local != c.host.Network.Range {
		return false
	}
	status := c.statusOf(e.Node)
	return status == nil || status.HostIP != e.Address.String()
}

// lookBehind asks all workloads of the namespace.
func (c *Core) lookBehind(s *service) {
	s.parts = map[crdt.UID][]state.Endpoint{}
	for _, uid := range sortedUIDs(c.index.workloads) {
		if w := c.index.workloads[uid]; w.Namespace == s.namespace() {
			s.weigh(uid, c.podFaces(w, c.shownRuns(uid)))
		}
	}
}

func (s *service) namespace() string {
	_, namespace, _ := s.Key.Split()
	return namespace
}

func (s *service) endpoints() (all []state.Endpoint) {
	for _, uid := range sortedUIDs(s.parts) {
		all = append(all, s.parts[uid]...)
	}
	return all
}

// tickAllocations gives Services what they lack. Nodes take turns by name, so that
// mostly one of them does.
func (c *Core) tickAllocations() {
	a := &c.index.services.Table
	if len(a.Due) == 0 || !c.settled() {
		return
	}
	turn := c.turnDelay()
	for _, key := range sortedKeys(a.Due) {
		s := c.index.services.of(key)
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
			a.Due[key] = c.now
		}
		if c.now < a.Due[key]+turn {
			c.wake(a.Due[key] + turn)
			continue
		}
		if !s.Given.Address.IsValid() && next.Address.IsValid() { // this version gives one with the Service itself
			c.fact(false, key, "ClusterIPAllocated", "its address is %s from now on, whichever one an earlier version has shown", next.Address)
		}
		c.allocate(s, next)
	}
}

// rangeOf is where a Service is to have its address. Nodes that were started with different ranges would move it back and forth
// for ever: so it stays while one in reach has that range, and a new one is from the range of the oldest of them.
func (c *Core) rangeOf(s *state.Service) netip.Prefix {
	within, oldest := c.cfg.ServiceRange, c.members.byName[c.cfg.Node]
	if oldest == nil || within.Contains(s.Given.Address) {
		return within
	}
	for _, name := range c.liveNodes() {
		switch b, status := c.members.byName[name], c.status.byNode[name]; {
		case status == nil:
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
func (c *Core) awaitsRange(s *state.Service) bool {
	if !s.Given.Address.IsValid() || c.rangeOf(s).Contains(s.Given.Address) {
		return false
	}
	view := c.sched.booking.view
	unheard := func(name string) bool { return name != c.cfg.Node && !c.status.fresh[name] }
	return view == nil || !view.Majority || slices.ContainsFunc(c.liveNodes(), unheard)
}

// allocateNow gives a Service that was made or changed here what it lacks, so that whoever asked sees it at once.
func (c *Core) allocateNow(key state.Key) {
	if s := c.index.services.of(key); s != nil && !c.awaitsRange(s) {
		if next := c.allot(s); !allot.Same(&next, &s.Given) {
			c.allocate(s, next)
		}
	}
}

// allot says what a Service is to have.
func (c *Core) allot(s *state.Service) state.Allocation {
	if c.cfg.Ablate == AllotRule {
		s = &state.Service{Key: s.Key, Spec: s.Spec}
	}
	return c.index.services.Allot(s, c.rangeOf(s))
}

func (c *Core) allocate(s *state.Service, next state.Allocation) {
	a, was := &c.index.services.Table, s.Given
	if err := c.set(s.Key, s.UID, map[string][]byte{state.ServiceAllocation: state.EncodeRegister(next)}); err != nil {
		c.fact(true, s.Key, "NotWritten", "its address: %v", err)
		a.Due[s.Key] = c.now + c.cfg.RankDelay
		return
	}
	if was.Address.IsValid() && was.Address != next.Address {
		c.fact(true, s.Key, "ClusterIPReallocated", "its address is %s now: %s belongs to %s, or is not in the cluster's range %s",
			next.Address, was.Address, a.Addresses.By(was.Address), c.cfg.ServiceRange)
	}
	for _, port := range s.Spec.Ports {
		switch before, now := was.NodePorts[state.PortName(&port)], next.NodePorts[state.PortName(&port)]; {
		case now == 0 && next.NodePorts != nil:
			c.fact(true, s.Key, "NodePortTaken", "%s has no node port: %d belongs to %s", portWords(&port), port.NodePort, a.Ports.By(port.NodePort))
		case before != 0 && before != now && now != 0:
			c.fact(true, s.Key, "NodePortReallocated", "the node port of %s is %d now, and was %d", portWords(&port), now, before)
		}
	}
}

func portWords(p *corev1.ServicePort) string {
	if p.Name != "" {
		return p.Name
	}
	return state.PortName(p)
}

// auditServices compares what Services keep with a look at everything.
func (c *Core) auditServices(say sayer) {
	x := &c.index.services
	if c.todo.has(toShow) || len(c.index.keys) > 0 {
		return
	}
	again := allot.New()
	for _, of := range x.byName {
		for _, s := range of {
			if s.Service != nil {
				again.Follow(nil, s.Service)
			}
			fresh := service{Service: s.Service}
			c.lookBehind(&fresh)
			if !maps.EqualFunc(fresh.parts, s.parts, sameEndpoints) {
				say("behind %s are %v, kept is %v", s.Key, fresh.parts, s.parts)
			}
		}
	}
	if !maps.EqualFunc(again.Addresses, x.Addresses, maps.Equal) || !maps.EqualFunc(again.Ports, x.Ports, maps.Equal) {
		say("addresses and node ports are of %v %v, kept is %v %v", again.Addresses, again.Ports, x.Addresses, x.Ports)
	}
}

// near is how close the pods of a node are to this one. Zones count only for who prefers some pods to others: nobody
// else has to hear that a node is in another one now.
func (c *Core) near(node string, prefer network.Near) network.Near {
	if node == c.cfg.Node {
		return network.SameNode
	}
	if here := c.index.zone(c.cfg.Node); prefer != network.Elsewhere && here != "" && here == c.index.zone(node) {
		return network.SameZone
	}
	return network.Elsewhere
}

func (x *index) zone(node string) string { return x.nodes[node].Labels[corev1.LabelTopologyZone] }

// rezone has all Services looked at again for which zones count.
func (x *services) rezone() {
	for _, of := range x.byName {
		for _, s := range of {
			if s.Service != nil && carried.Prefers(&s.Spec) != network.Elsewhere {
				x.changed[s.Key] = true
			}
		}
	}
}

// reroute has those Services looked at again whose pods are reached in another way now: subnets may have other owners.
func (c *Core) reroute() {
	x := &c.index.services
	rerouted := func(e network.Endpoint) bool { return e.Far != c.far(&e) || e.Routed != c.routed(&e) }
	for namespace, of := range x.byName {
		for name, s := range of {
			if slices.ContainsFunc(s.told.Endpoints, rerouted) {
				x.changed[state.MakeKey(state.Services, namespace, name)] = true
			}
		}
	}
}
