package replicated

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// A primary keeps looking for a better place, for itself and for its copies. Once one has been better for a while, it builds an extra
// copy there. When that is in step, it either asks to be moved there, or chooseCopies drops the worst of the others.

const (
	// reviewAfter is how long a place has to be better. Claims that fail over together do so within that.
	reviewAfter = 10 * time.Second
	// crowdedAfter is that time for a copy whose node is merely full or cordoned, which a rollout or a reboot may soon end.
	crowdedAfter = time.Minute
)

// wish is a better place. The zero value is none.
type wish struct {
	node    string
	primary bool // the volume itself is to go there
	after   time.Duration
}

// betterPrimary finds the node that a volume is to move to, because more of its pods can run there, or to join their other claims.
func (k *Keeper) betterPrimary(g *group) wish {
	me, home := k.env.Node, k.home(g, nil)
	switch health := k.catalog.Health(me); {
	case home == "" || home == me || k.env.Ablate == step.HostRule:
	case health == scheduler.Unfit || health == scheduler.Draining: // nobody could stop its pods, or the shutdown sees to it
	case slices.ContainsFunc(g.claims, func(c *state.Claim) bool { return !k.roster.Live(c.Node) }): // that one may yet fail over
	case g.hosts[home].Runs > g.hosts[me].Runs && !k.hasTried(home, g) || g.primaries(me) < len(g.claims):
		return wish{home, true, reviewAfter}
	}
	return wish{}
}

// betterCopy finds a node that is better than one of those with a copy.
func (k *Keeper) betterCopy(claim *state.Claim, g *group, copies []string) wish {
	if len(g.users) == 0 { // nobody says now what its pods need, and the next run of a CronJob would send the copy back
		return wish{}
	}
	for _, worst := range slices.Backward(copies) {
		others := without(copies, worst)
		node, its := k.bestNode(claim, g, copies, others)
		now := k.meritOf(claim, g, worst, others)
		switch {
		case node == "" || !k.statuses.Believed(worst) || its.compare(now) <= 0:
		case its.suits == now.suits && its.runs > now.runs:
			return wish{node, false, crowdedAfter}
		default:
			return wish{node, false, reviewAfter}
		}
	}
	return wish{}
}

// pursue returns the node of a wish that has lasted, which is to have a copy.
func (k *Keeper) pursue(v *volume, claim *state.Claim, w wish) string {
	l := &v.lead
	if !k.informed() {
		w = wish{}
	}
	if w != l.wish {
		l.wish, l.wishedAt = w, k.env.Now
	}
	if w.node == "" || !k.reached(l.wishedAt+w.after) {
		return ""
	}
	if w.primary && l.heir == "" && v.inStep(w.node) && k.reached(l.strayed+reviewAfter) {
		l.strayed, k.strays = k.env.Now, append(k.strays, Stray{claim.Key, w.node})
		k.lookAgain()
	}
	return w.node
}

// Stray is a claim that is to move to a node for the sake of its pods.
type Stray struct {
	Claim state.Key
	To    string
}

// TakeStrays returns those that were found since the last call.
func (k *Keeper) TakeStrays() (strays []Stray) {
	strays, k.strays = k.strays, nil
	return strays
}

// Strands reports whether one of some claims would move to a node by itself.
func (k *Keeper) Strands(claims []*state.Claim, to string) bool {
	return slices.ContainsFunc(claims, func(c *state.Claim) bool {
		v := k.volumes[c.Volume]
		return v != nil && v.lead.wish.primary && v.lead.wish.node == to
	})
}
