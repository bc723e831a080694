package replicated

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
)

// group is the claims that have to be on one node because they have pods in common, and what the scheduler says of each node as
// that place. Every choice of a node in this package goes by it.
type group struct {
	claims []*state.Claim // sorted
	users  []plan.User
	hosts  map[string]plan.Host
}

// members is the group of a claim, without its hosts.
func (k *Keeper) members(claim *state.Claim) *group {
	keys, users := k.plan.Group([]state.Key{claim.Key})
	g := &group{users: users}
	for _, key := range keys {
		if key == claim.Key {
			g.claims = append(g.claims, claim)
		} else if c := k.storage.Locate(key).Claim; c != nil && c.Node != "" {
			g.claims = append(g.claims, c)
		}
	}
	return g
}

func (k *Keeper) group(claim *state.Claim) *group {
	g := k.members(claim)
	g.hosts = k.plan.Hosts(g.users)
	return g
}

// surveyEvery bounds how often a volume asks the scheduler, because an answer costs as much as planning all workloads.
const surveyEvery = 2 * time.Second

// survey is the scheduler's last answer.
type survey struct {
	hosts map[string]plan.Host
	at    step.Instant
	plans uint64 // of the Keeper, then
}

// recentGroup is group, with an answer that may be as old as surveyEvery.
func (k *Keeper) recentGroup(v *volume, claim *state.Claim) *group {
	g, s := k.members(claim), &v.survey
	if s.hosts == nil || s.plans != k.plans && k.reached(s.at+surveyEvery) {
		*s = survey{k.plan.Hosts(g.users), k.env.Now, k.plans}
	}
	g.hosts = s.hosts
	return g
}

func (g *group) others(claim *state.Claim) []*state.Claim {
	return slices.DeleteFunc(slices.Clone(g.claims), func(c *state.Claim) bool { return c.Key == claim.Key })
}

func (g *group) bars(node string) bool { return g.hosts[node].Barred }

// anchor is the replicated claim whose copies the others follow. If each followed the other, they could swap places for ever.
func (g *group) anchor() (anchor *state.Claim) {
	for _, c := range g.claims {
		if c.Replicated() && (anchor == nil || c.Policy().Copies > anchor.Policy().Copies) {
			anchor = c
		}
	}
	return anchor
}

// images counts the replicated claims that have one on a node.
func (g *group) images(node string) (n int) {
	for _, c := range g.claims {
		n += step.Count(c.Replicated() && slices.Contains(c.Custody.Nodes(), node))
	}
	return n
}

// primaries counts the claims whose data is on a node.
func (g *group) primaries(node string) (n int) {
	for _, c := range g.claims {
		n += step.Count(c.Node == node)
	}
	return n
}

// holdsAll reports whether a node has images of all replicated claims of a group, or could have.
func (k *Keeper) holdsAll(node string, g *group) bool {
	var needed int64
	for _, c := range g.claims {
		if !c.Replicated() {
			continue
		}
		if k.unable(node, c) != "" {
			return false
		}
		if k.statuses.Of(node).Image(c.Volume) == nil {
			needed += c.ImageSize()
		}
	}
	return needed == 0 || needed <= k.statuses.Of(node).Disks.Free
}

// home is the node on which the most pods of a group could run, and to which the least data has to go; empty if none is of use.
// All nodes that know the same choose the same.
func (k *Keeper) home(g *group, lose []string) (best string) {
	var most []int
	for _, node := range k.roster.Nodes() {
		if !g.hosts[node].Serves() || slices.Contains(lose, node) || !k.holdsAll(node, g) {
			continue
		}
		if score := []int{g.hosts[node].Runs, g.primaries(node), g.images(node)}; slices.Compare(score, most) > 0 {
			best, most = node, score
		}
	}
	return best
}

// succession is who takes over a volume whose primary is gone.
type succession struct {
	line    []string // the copies that may, in the order of their turns
	onward  string   // where the volume then has to move, if the pods cannot use it on those nodes
	useless string   // why no takeover would bring a pod back; empty: one would
}

const groupBehind = "another claim of its pods has no current copy in reach"

// succession prefers the copies on whose nodes the pods can start at once. Others take over only to move the volume on. If that would
// not help either, the volume waits for its primary, which then has it at once. lose are nodes that are to count as gone.
func (k *Keeper) succession(claim *state.Claim, g *group, lose []string) (s succession) {
	gone := func(node string) bool { return !k.roster.Live(node) || slices.Contains(lose, node) }
	current, others := slices.DeleteFunc(k.current(claim), gone), g.others(claim)
	s.line = slices.DeleteFunc(slices.Clone(current), func(node string) bool {
		return !g.hosts[node].Serves() || slices.ContainsFunc(others, func(c *state.Claim) bool {
			return c.Node != node && (c.Node != claim.Node || !slices.Contains(k.current(c), node))
		})
	})
	slices.SortStableFunc(s.line, func(a, b string) int { return cmp.Compare(g.hosts[b].Runs, g.hosts[a].Runs) })
	if len(s.line) > 0 {
		return s
	}
	lost := func(c *state.Claim) bool { return gone(c.Node) && len(slices.DeleteFunc(k.current(c), gone)) == 0 }
	returns := k.roster.Belongs(claim.Node) && !k.unfit(claim)
	switch s.onward = k.home(g, append([]string{claim.Node}, lose...)); {
	case s.onward == "" && returns:
		s.useless = k.unwelcome(claim, g, gone)
	case !slices.ContainsFunc(others, lost):
		s.line = current
	}
	return s
}

// unwelcome says why no node but the primary is of use to a group, by the example of one that has a copy.
func (k *Keeper) unwelcome(claim *state.Claim, g *group, gone func(string) bool) string {
	for _, node := range slices.DeleteFunc(slices.Clone(claim.Custody.Copies), gone) {
		if h := g.hosts[node]; !h.Serves() {
			return "no other node can run its pods (on " + node + ", " + h.Why + ")"
		}
	}
	return "no other node can have all volumes of its pods"
}
