package services

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/traffic/balance"
)

// lossDoubt is how long a Service's grant has to be invalid before it is replaced. Records arrive in any order, so a node may hear
// of a grant before it hears of the pool, or of the release, that made it possible.
const lossDoubt = 3 * time.Second

// balancer keeps track of where Services answer clients outside the cluster, and writes their grants. Package balance decides.
type balancer struct {
	env      *step.Env
	given    given
	services map[state.Key]*state.Service // those that balance.Concerns

	table    *balance.Table // nil: out of date
	outcomes map[state.Key]outcome
	stale    bool                       // outcomes are out of date
	due      map[state.Key]step.Instant // the Services whose grant differs from their plan, and since when
}

// outcome is what follows for one Service.
type outcome struct {
	plan    balance.Plan
	inForce state.Grant
}

// put takes over a changed Service. Either may be nil.
func (b *balancer) put(key state.Key, before, now *state.Service) {
	if !balance.Concerns(before) && !balance.Concerns(now) {
		return
	}
	if b.services[key] = now; !balance.Concerns(now) {
		delete(b.services, key)
	}
	b.table, b.stale = nil, true
	if before == nil || now == nil || before.UID != now.UID || before.Contested || !now.Contested {
		return
	}
	if lost := lostPlaces(&before.Granted, &now.Granted); !lost.Empty() && !now.Granted.Empty() {
		b.env.Warn(key, "LoadBalancerReallocated", "it answers at %s now, and no longer at %s: two nodes have placed it at the same time",
			balance.Places(&now.Granted), balance.Places(&lost))
	}
}

func lostPlaces(before, now *state.Grant) state.Grant {
	kept := now.Floating()
	return state.Grant{
		Addresses: slices.DeleteFunc(before.Floating(), func(a netip.Addr) bool { return slices.Contains(kept, a) }),
		OnNodes:   before.OnNodes && !now.OnNodes,
	}
}

// current is the table as of now.
func (b *balancer) current() *balance.Table {
	if len(b.services) > 0 && b.given.refresh() {
		b.table, b.stale = nil, true
	}
	if b.table == nil {
		b.table = balance.New(b.given.rules, slices.Collect(maps.Values(b.services)))
	}
	return b.table
}

func outcomesOf(t *balance.Table) map[state.Key]outcome {
	all := map[state.Key]outcome{}
	for _, s := range t.Queue() {
		all[s.Key] = outcome{t.Plan(s), t.InForce(s)}
	}
	return all
}

// replan brings the outcomes up to date, and adds the Services that have to be shown again to changed.
func (b *balancer) replan(changed map[state.Key]bool) (replanned bool) {
	if b.current(); !b.stale {
		return false
	}
	now, due := outcomesOf(b.table), map[state.Key]step.Instant{}
	for key, o := range now {
		if o.inForce.OnNodes || !reflect.DeepEqual(o, b.outcomes[key]) { // the nodes may be others
			changed[key] = true
		}
		if !o.plan.Grant.Equal(&b.services[key].Granted) {
			if since, was := b.due[key]; was {
				due[key] = since
			} else {
				due[key] = b.env.Now
				b.env.Wake(b.env.Now)
			}
		}
	}
	b.outcomes, b.due, b.stale = now, due, false
	return true
}

// grantDue writes the grants whose time has come. Each is planned again, because the one before may have taken its place.
func (b *balancer) grantDue(turn time.Duration) {
	for _, s := range b.current().Queue() {
		since, due := b.due[s.Key]
		if !due {
			continue
		}
		at, loses := since+turn, b.current().Loses(s)
		if loses && b.env.Ablate == step.GrantRule {
			continue
		} else if loses {
			at += lossDoubt
		}
		if b.env.Now < at {
			b.env.Wake(at)
			continue
		}
		if plan := b.current().Plan(s); b.grant(s, &plan) {
			b.warn(s.Key, &balance.Plan{}, &plan)
		}
	}
}

// grantNow serves a Service that was made or changed here, so that whoever asked sees the result at once.
func (b *balancer) grantNow(key state.Key) {
	s := b.services[key]
	if s == nil || b.env.Ablate == step.GrantRule && b.current().Loses(s) {
		return
	}
	before, plan := b.outcomes[key].plan, b.current().Plan(s)
	b.grant(s, &plan)
	b.warn(key, &before, &plan)
}

// grant stores a plan and tells what has changed. It reports whether it has written anything.
func (b *balancer) grant(s *state.Service, plan *balance.Plan) bool {
	was, next := &s.Granted, &plan.Grant
	if next.Equal(was) {
		return false
	}
	if err := b.env.Set(s.Key, s.UID, map[string][]byte{state.ServiceGrant: state.EncodeRegister(next)}); err != nil {
		b.env.Warn(s.Key, "NotWritten", "cannot store the Service's floating address: %v", err)
		b.due[s.Key] = b.env.Now + lossDoubt
		return false
	}
	switch lost, won := lostPlaces(was, next), lostPlaces(next, was); {
	case won.Empty():
	case len(lost.Addresses) > 0:
		b.env.Warn(s.Key, "LoadBalancerReallocated", "it answers at %s now, and no longer at %s", balance.Places(next), balance.Places(&lost))
	default:
		b.env.Info(s.Key, "LoadBalancerAssigned", "it answers at %s", balance.Places(next))
	}
	return true
}

// warn tells of what a plan cannot give, unless the plan before said the same.
func (b *balancer) warn(key state.Key, before, plan *balance.Plan) {
	if v := plan.Balancer; v.Reason != "" && !v.Met && v != before.Balancer {
		b.env.Warn(key, "LoadBalancerPending", "%s", v.Message)
	}
	if v := plan.External; v.Reason != "" && !v.Met && v != before.External {
		b.env.Warn(key, "ExternalIPPending", "%s", v.Message)
	}
}

func (b *balancer) audit(say step.Say, all []*state.Service) {
	all = slices.DeleteFunc(all, func(s *state.Service) bool { return !balance.Concerns(s) })
	if len(all) != len(b.services) {
		say("%d Services ask for a place outside the cluster, kept are %d", len(all), len(b.services))
	}
	if len(all) == 0 || b.stale || b.given.stale {
		return
	}
	fresh := newGiven(b.env, b.given.roster, b.given.catalog, b.given.pools)
	if fresh.refresh(); !reflect.DeepEqual(fresh.rules, b.given.rules) || !reflect.DeepEqual(fresh.nodes, b.given.nodes) {
		say("the rules for load balancers are %+v on %v, kept is %+v on %v", fresh.rules, fresh.nodes, b.given.rules, b.given.nodes)
	} else if now := outcomesOf(balance.New(fresh.rules, all)); !reflect.DeepEqual(now, b.outcomes) {
		say("the plans for load balancers are %+v, kept is %+v", now, b.outcomes)
	}
}
