// Package floats advises this node's network process about each floating address: when to take it, and when to hand it over.
// It also shows who holds what. The LAN has the last word, see node/network/float.
package floats

import (
	"net/netip"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
	"holon/node/core/internal/traffic/services"
	"holon/node/core/internal/workload"
	"holon/node/network"
)

// Adviser follows the AddressPools.
type Adviser struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	plan     *plan.Planner
	services *services.Controller
	board    *show.Board
	changes  step.Cursor

	balanced map[state.Key]bool // the Services that have floating addresses
	gone     map[state.Key]bool // pools that may have to be retracted
	due      bool
	failures failures

	told *network.Floats // nil: nothing since this node booted
	out  *network.Floats
	said map[netip.Addr]string // the last Event about each
}

// New makes an adviser that has said nothing.
func New(c *workload.Cluster, pl *plan.Planner, sv *services.Controller, board *show.Board) *Adviser {
	return &Adviser{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, plan: pl, services: sv, board: board,
		balanced: map[state.Key]bool{}, gone: map[state.Key]bool{},
	}
}

// Follow reads the journal.
func (ad *Adviser) Follow() {
	const nodes = step.FloatsReported | step.ReachChanged | step.MemberChanged | step.NameReassigned | step.NodeChanged
	for ch := range ad.env.Journal.Read(&ad.changes) {
		switch {
		case ch.Is(step.PoolChanged):
			ad.gone[ch.Key], ad.due = true, true
		case ch.Is(step.BehindChanged):
			delete(ad.balanced, ch.Key)
			if s := ad.services.Carried(ch.Key); s != nil && len(s.Floating) > 0 {
				ad.balanced[ch.Key] = true
			}
			ad.due = true
		case ch.Is(nodes):
			ad.due = true
		}
	}
}

// Step looks at all addresses again if anything has changed. A node gets no advice before its data path knows the Services:
// it could not serve them yet, and a network process that has outlived the last daemon knows better.
func (ad *Adviser) Step() {
	ad.Follow()
	ad.due = ad.due || ad.failures.dueAt != 0 && ad.env.Now >= ad.failures.dueAt // a core steps often enough for that
	ready := ad.services.Told()
	if !ad.due && (ad.told != nil || !ready) {
		return
	}
	ad.due = false
	all := ad.survey()
	ad.findFailures(all)
	ad.show(all)
	if next := ad.advice(all); ready && (ad.told == nil || !slices.EqualFunc(next.Addresses, ad.told.Addresses, network.Float.Equal)) {
		ad.told, ad.out = next, next
	}
}

// Take adds the advice to an update for the data path, which may be nil, if it is new since the last call.
func (ad *Adviser) Take(u *network.Update) *network.Update {
	if ad.out == nil {
		return u
	}
	if u == nil {
		u = &network.Update{}
	}
	u.Floats, ad.out = ad.out, nil
	return u
}

// Audit compares the advice that was given last with a fresh look.
func (ad *Adviser) Audit(say step.Say) {
	if ad.due || ad.told == nil {
		return
	}
	if fresh := ad.advice(ad.survey()); !slices.EqualFunc(fresh.Addresses, ad.told.Addresses, network.Float.Equal) {
		say("the advice on floating addresses is %+v, given was %+v", fresh.Addresses, ad.told.Addresses)
	}
}

func (ad *Adviser) advice(all map[netip.Addr]*standing) *network.Floats {
	floats := &network.Floats{}
	for _, s := range all {
		f := s.adviceFor(ad.env.Node)
		ad.failures.addTo(&f, s, ad.env.Node)
		floats.Addresses = append(floats.Addresses, f)
	}
	slices.SortFunc(floats.Addresses, func(a, b network.Float) int { return a.Address.Compare(b.Address) })
	return floats
}
