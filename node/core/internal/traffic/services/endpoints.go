package services

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/carried"
	"holon/node/core/internal/step"
	"holon/node/network"
)

// service is a Service and the pods behind it. They are kept by workload, so that a change of one
// costs no look at the others.
type service struct {
	*state.Service
	parts map[crdt.UID][]state.Endpoint // of the workloads that it selects; nil: not looked yet
	told  network.Service               // what the data path knows of it
	next  step.Instant                  // pods that begin to serve are not shown before
}

// A Service is shown, and sent to the data path, with all of its endpoints. So one with more than paceMin of them takes in new pods
// in batches, with a pause that grows with its size. A pod that stops serving never waits.
const (
	paceMin         = 100
	pacePerEndpoint = time.Millisecond
	paceMax         = time.Second
)

// Service finds a Service; nil if there is none.
func (c *Controller) Service(key state.Key) *state.Service {
	_, namespace, name := key.Split()
	if s := c.byName[namespace][name]; s != nil {
		return s.Service
	}
	return nil
}

// Carried is a Service as the data path knows it; nil if there is none. It is shared: read only.
func (c *Controller) Carried(key state.Key) *network.Service {
	_, namespace, name := key.Split()
	if s := c.byName[namespace][name]; s != nil && s.Service != nil {
		return &s.told
	}
	return nil
}

// ReadService takes a changed Service.
func (c *Controller) ReadService(key state.Key, rec *crdt.Record) error {
	s, err := state.DecodeService(key, rec)
	if err != nil {
		return err
	}
	c.put(key, s)
	return nil
}

// put takes over a Service; nil if it is gone.
func (c *Controller) put(key state.Key, s *state.Service) {
	_, namespace, name := key.Split()
	before := c.byName[namespace][name]
	if c.changed[key] = true; s == nil && before == nil {
		return
	}
	next := &service{Service: s}
	c.table.Follow(c.Service(key), s)
	c.balancer.put(key, c.Service(key), s)
	if before != nil {
		next.told = before.told
	}
	step.SetIn(c.byName, namespace, name, next) // one that is gone stays until that is shown
}

func (c *Controller) LeadTo(w *state.Workload, pod string) bool {
	for _, s := range c.byName[w.Namespace] {
		if slices.ContainsFunc(s.parts[w.UID], func(e state.Endpoint) bool { return e.Pod == pod }) {
			return true
		}
	}
	return false
}

// followWorkload takes all pods of a workload, none if it is gone.
func (c *Controller) followWorkload(uid crdt.UID, pods []state.PodFace) {
	w := c.catalog.Workload(uid)
	for namespace, of := range c.byName {
		if w != nil && w.Namespace != namespace {
			continue
		}
		for _, s := range of {
			if s.parts != nil && s.replace(uid, pods) {
				c.changed[s.Key] = true
			}
		}
	}
}

// followSlot takes the pods of one slot.
func (c *Controller) followSlot(slot state.SlotID, pods []state.PodFace) {
	w, index := c.catalog.Workload(slot.Workload), slot.Index
	for _, s := range c.byName[w.Namespace] {
		if s.parts == nil {
			continue
		}
		part := s.parts[w.UID]
		from := sort.Search(len(part), func(i int) bool { return part[i].Slot >= index })
		to := sort.Search(len(part), func(i int) bool { return part[i].Slot > index })
		if now := s.behind(pods); !sameEndpoints(part[from:to], now) {
			if c.env.Now >= s.next || slices.ContainsFunc(part[from:to], func(e state.Endpoint) bool { return e.Ready }) {
				c.changed[s.Key] = true
			} else {
				c.delayed[s.Key] = s.next
				c.env.Wake(s.next)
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

// replace takes the pods of a workload, and reports whether its endpoints have changed.
func (s *service) replace(uid crdt.UID, pods []state.PodFace) bool {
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

// lookBehind asks all workloads of the namespace.
func (c *Controller) lookBehind(s *service) {
	s.parts = map[crdt.UID][]state.Endpoint{}
	for _, uid := range step.SortedUIDs(c.catalog.Workloads()) {
		if w := c.catalog.Workload(uid); w.Namespace == s.namespace() {
			s.replace(uid, c.show.Pods(w))
		}
	}
}

func (s *service) namespace() string {
	_, namespace, _ := s.Key.Split()
	return namespace
}

func (s *service) endpoints() (all []state.Endpoint) {
	for _, uid := range step.SortedUIDs(s.parts) {
		all = append(all, s.parts[uid]...)
	}
	return all
}

// endDelays has those Services shown whose pause is over.
func (c *Controller) endDelays() {
	for key, at := range c.delayed {
		if c.env.Now < at {
			c.env.Wake(at)
			continue
		}
		c.changed[key] = true
	}
}

func (c *Controller) deriveService(key state.Key) {
	delete(c.delayed, key)
	_, namespace, name := key.Split()
	s := c.byName[namespace][name]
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
		step.DeleteIn(c.byName, namespace, name)
		c.board.Retract(key)
	} else {
		if s.parts == nil {
			c.lookBehind(s)
		}
		endpoints := s.endpoints()
		if len(endpoints) > paceMin {
			s.next = c.env.Now + min(time.Duration(len(endpoints))*pacePerEndpoint, paceMax)
		}
		if !s.Selecting() {
			endpoints = c.writtenBehind(s.Service)
		}
		made, told = c.facesBehind(s.Service, endpoints), carried.Service(s.Service, endpoints)
		for i := range told.Endpoints {
			told.Endpoints[i].Far = c.far(&told.Endpoints[i])
			told.Endpoints[i].Routed = c.routed(&told.Endpoints[i])
			told.Endpoints[i].Near = c.near(told.Endpoints[i].Node, told.Prefer)
			told.Endpoints[i].Suspect = len(endpoints) <= paceMin && slices.Contains(c.suspects, told.Endpoints[i].Node)
		}
		outcome := c.balancer.outcomes[key]
		outcome.open(s.Service, &told)
		c.showService(s.Service, c.balancer.outside(s.Service, &told))
	}
	if key == apiKey {
		c.api = network.Service{} // it is shown instead, or is not any more
	}
	if !told.Equal(&s.told) {
		if len(told.Floating)+len(s.told.Floating) > 0 {
			c.env.Journal.NoteKey(step.BehindChanged, key)
		}
		s.told = told
		c.news = append(c.news, told)
	}
	c.showBehind(key, made)
}

func (c *Controller) showService(s *state.Service, outside state.Outside) {
	type inputs struct {
		token              uint64
		addresses          string
		balancer, external state.Verdict
	}
	token := c.env.Token(s.Key)
	if c.board.Outdated(s.Key, inputs{token, strings.Join(outside.Addresses, ","), outside.Balancer, outside.External}) {
		face := state.ServiceFace(s, s.Given.Address)
		outside.AddTo(face)
		c.board.Publish(s.Key, face, token)
	}
}
