// Package services gives Services their addresses, node ports and floating addresses, finds their endpoints among the pods that
// are shown, and tells the data path about both and about the pod network.
package services

import (
	"maps"
	"net/netip"
	"time"

	"holon/crdt/state"
	"holon/node/core/allot"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/network"
)

// Config is what the controller needs of core.Config, which explains the fields.
type Config struct {
	ServiceRange netip.Prefix
	RankDelay    time.Duration
}

// Controller holds the Services of this view.
type Controller struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	plan     *plan.Planner
	show     *show.Presenter
	board    *show.Board
	cfg      Config
	changes  step.Cursor

	byName  map[string]map[string]*service // by namespace and name
	table   allot.Table
	pools   map[state.Key]*state.Pool
	changed map[state.Key]bool         // since they were last shown
	delayed map[state.Key]step.Instant // changed, and shown at that time; see paceMin

	balancer balancer

	// The Endpoints and EndpointSlices that users wrote, and those that are shown.
	written map[state.Key]map[state.Key]*state.Backing // by Service, which need not exist, and own key
	about   map[state.Key]state.Key                    // the Service of each
	shown   map[state.Key]map[state.Key]bool           // by Service

	api        network.Service // the Service of the API, as the data path knows it
	apiNext    step.Instant    // see apiPaceMin
	servers    map[string]apiServer
	serversDue bool // a node's API may have come or gone
	apiDue     bool // something else of that Service may have changed

	suspects    []string // the nodes that the failure detector suspects, sorted
	suspectsDue bool

	news       []network.Service // that the data path has not heard yet
	told       bool              // it has heard of all Services since this node booted
	podsListed bool              // the runtime has listed the pods here since then
	overlay    *network.Overlay  // the pod network as it knows it
	overlayDue bool
	out        *network.Update
}

// New makes a controller without Services.
func New(c *workload.Cluster, pl *plan.Planner, pr *show.Presenter, cfg Config) *Controller {
	ct := &Controller{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, plan: pl, show: pr, board: pr.Board(), cfg: cfg,
		byName: map[string]map[string]*service{}, table: allot.New(), changed: map[state.Key]bool{}, delayed: map[state.Key]step.Instant{},
		written: map[state.Key]map[state.Key]*state.Backing{}, about: map[state.Key]state.Key{}, shown: map[state.Key]map[state.Key]bool{},
		servers: map[string]apiServer{}, pools: map[state.Key]*state.Pool{},
	}
	ct.balancer = balancer{env: c.Env, given: newGiven(c.Env, c.Roster, c.Catalog, ct.Pools), services: map[state.Key]*state.Service{}}
	return ct
}

// Take returns what the data path has to hear since the last call; nil if there is nothing.
func (c *Controller) Take() (out *network.Update) {
	out, c.out = c.out, nil
	return out
}

// Follow reads the journal.
func (c *Controller) Follow() {
	for ch := range c.env.Journal.Read(&c.changes) {
		c.balancer.given.follow(ch)
		switch ch.Kind {
		case step.HostChanged:
			c.apiDue = true
		case step.ObjectChanged:
			c.apiDue = c.apiDue || ch.Key == apiNamespace
			c.serversDue = c.serversDue || ch.Key == apiNamespace
		case step.MemberChanged, step.ReachChanged, step.NameReassigned, step.RouteChanged:
			c.overlayDue, c.suspectsDue = true, true
		case step.SubnetsChanged:
			c.reroute()
		case step.ZoneChanged:
			c.rezone()
		case step.AllPlanned:
			c.serversDue, c.overlayDue = true, true
			for key := range c.written { // where an address that somebody wrote leads depends on the nodes
				c.changed[key] = true
			}
		case step.PodsListed:
			c.podsListed = true
		case step.PodsShown:
			c.followWorkload(ch.Slot.Workload, ch.Pods)
		case step.SlotShown:
			c.followSlot(ch.Slot, ch.Pods)
		case step.NodeShown:
			c.serversDue = true
		}
	}
}

// Step allocates what Services lack, shows those that have changed, and tells the data path.
func (c *Controller) Step() {
	c.allocateDue()
	c.endDelays()
	c.Follow()
	c.findSuspects()
	c.balance()
	for _, key := range step.SortedKeys(c.changed) {
		c.deriveService(key)
	}
	clear(c.changed)
	if c.serversDue || c.api.Name == "" {
		c.serveAPI()
	}
	c.tellServices()
	c.tellOverlay()
}

// Audit compares the endpoints and allocations that are kept with a look at everything.
func (c *Controller) Audit(say step.Say) {
	if c.show.Pending() || c.plan.AnyBatching() || len(c.changed) > 0 {
		return
	}
	for key, service := range c.about {
		if c.written[service][key] == nil || c.env.Records.Record(key).Live() == nil {
			say("%s is kept for %s, and is gone", key, service)
		}
	}
	for service, written := range c.written {
		for key := range written {
			if c.about[key] != service {
				say("%s is kept for %s, and is about %s", key, service, c.about[key])
			}
		}
	}
	again, all := allot.New(), []*state.Service(nil)
	for _, of := range c.byName {
		for _, s := range of {
			if s.Service != nil {
				again.Follow(nil, s.Service)
				all = append(all, s.Service)
			}
			fresh := service{Service: s.Service}
			c.lookBehind(&fresh)
			if !maps.EqualFunc(fresh.parts, s.parts, sameEndpoints) {
				say("behind %s are %v, kept is %v", s.Key, fresh.parts, s.parts)
			}
		}
	}
	c.balancer.audit(say, all)
	if !maps.EqualFunc(again.Addresses, c.table.Addresses, maps.Equal) || !maps.EqualFunc(again.Ports, c.table.Ports, maps.Equal) {
		say("addresses and node ports are of %v %v, kept is %v %v", again.Addresses, again.Ports, c.table.Addresses, c.table.Ports)
	}
}
