// Package hub is the hub's side of sites. Every node takes calls and knows where the fleet stands. The first by name that is in
// reach also asks the repositories, and stores what package waves decides.
package hub

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
	"holon/node/internal/sites/waves"
)

const (
	// A round looks at every site. While no object changes, a large fleet has fewer of them.
	roundEvery, roundPerSite, roundEveryMax = 5 * time.Second, 5 * time.Millisecond, 15 * time.Second

	restFor = time.Second // after a change, so that many changes share a round
)

// Config is what a Hub needs beyond its node.
type Config struct {
	// Listen opens the port for sites; nil: this node takes no calls.
	Listen   func(port string) (net.Listener, error)
	Expose   func(port uint16) // 0: none is open
	Open     func(cache.Object) (cache.Object, error)
	Troubles func([]state.Trouble)
}

// Hub does nothing while the cluster has neither a Site nor a Release.
type Hub struct {
	node     *feature.Node
	cfg      Config
	heard    *heard
	desk     *desk
	heads    *heads
	sites    object.Memo[state.Site, *state.Site]
	releases object.Memo[state.Release, *state.Release]
	fleet    atomic.Pointer[state.Fleet]

	// Only Run's goroutine touches these.
	planner waves.Planner
	port    port
	failure string // of the last round, so that it is logged once
}

// New returns a Hub that answers other nodes at once, and sites when it runs.
func New(n *feature.Node, cfg Config) *Hub {
	h := &Hub{node: n, cfg: cfg, heard: newHeard(n), heads: newHeads(n, cfg.Open)}
	h.desk = &desk{node: n, heard: h.heard, sites: &h.sites, limits: map[string]*limits{}}
	return h
}

// Run is the hub until ctx ends.
func (h *Hub) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer h.port.close()
	var seen [2]cache.Mark
	var tick <-chan time.Time
	for due := true; ctx.Err() == nil; {
		changed, now := h.node.Cache.Changed(), h.node.Cache.Now()
		if marks := [2]cache.Mark{now.Mark(state.Sites), now.Mark(state.Releases)}; due || marks != seen {
			seen, due, tick = marks, false, nil
			if wait := h.round(ctx, &tasks); wait > 0 {
				tick = time.After(wait)
			}
		}
		select {
		case <-tick:
			due = true
		case <-changed:
			host.Sleep(ctx, restFor)
		case <-ctx.Done():
		}
	}
}

// round returns when the next one is due; 0: the cluster is no hub.
func (h *Hub) round(ctx context.Context, tasks *sync.WaitGroup) time.Duration {
	now := h.node.Cache.Now()
	sites := len(now.List(state.Sites, ""))
	h.cfg.Troubles(h.keepPort(ctx, now, sites > 0))
	number, _ := strconv.ParseUint(h.port.number, 10, 16)
	h.cfg.Expose(uint16(number))
	if sites == 0 && len(now.List(state.Releases, "")) == 0 {
		h.fleet.Store(nil)
		return 0
	}
	h.heard.gather(ctx)
	err := h.decide(ctx, tasks)
	if text := errorText(err); text != h.failure && ctx.Err() == nil {
		if h.failure = text; err != nil {
			h.node.Log.Warn("cannot advance the releases; sites keep what was approved", "error", err)
		}
	}
	return min(max(roundEvery, time.Duration(sites)*roundPerSite), roundEveryMax)
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func (h *Hub) decide(ctx context.Context, tasks *sync.WaitGroup) error {
	now := h.node.Cache.Now()
	in, err := h.input(now)
	if err != nil {
		return err
	}
	h.fleet.Store(h.survey(in))
	exists := func(site string) bool { return now.Find(siteKey(site)) != nil }
	h.heard.keepOnly(exists)
	h.desk.keepOnly(exists)
	plan := h.planner.Step(in) // on every node, so that the soak times go on when another takes over
	if slices.Index(h.node.View().Speaking(state.SitesLevel), h.node.Name) != 0 {
		return nil
	}
	h.heads.ask(ctx, in.Releases, tasks)
	return h.carryOut(ctx, now, in, &plan)
}

func (h *Hub) input(now *cache.State) (*waves.Input, error) {
	in := &waves.Input{Now: h.node.Now()}
	in.Heard, in.Listening = h.heard.sites()
	var err error
	if in.Sites, err = h.sites.Typed(now.List(state.Sites, "")); err != nil {
		return nil, err
	}
	if in.Releases, err = h.releases.Typed(now.List(state.Releases, "")); err != nil {
		return nil, err
	}
	in.Ledger, err = ledgerIn(now)
	return in, err
}

func (h *Hub) survey(in *waves.Input) *state.Fleet {
	fleet, rivals := waves.Survey(in, time.Now()), h.heard.rivals()
	fleet.Node = h.node.Name
	for i, s := range in.Sites {
		if rival := rivals[s.Name]; rival != s.Cluster() && s.Cluster() != "" {
			fleet.Sites[i].Rival = rival
		}
	}
	return &fleet
}

// Fleet is where the fleet stands now.
func (h *Hub) Fleet() (*state.Fleet, error) {
	in, err := h.input(h.node.Cache.Now())
	if err != nil {
		return nil, err
	}
	return h.survey(in), nil
}

// LastFleet is where it stood a few seconds ago, which costs nothing; nil if the cluster is no hub. Do not change it.
func (h *Hub) LastFleet() *state.Fleet { return h.fleet.Load() }

func siteKey(name string) cache.Key { return cache.Key{Resource: state.Sites, Name: name} }
