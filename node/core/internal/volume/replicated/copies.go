package replicated

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/disk"
	"holon/scheduler"
)

const (
	// rebuildAfter is how long a copy is away before another one is built.
	rebuildAfter = 10 * time.Minute
	// searchAgain is the pause between searches for a node that find none.
	searchAgain = time.Second
)

// chooseCopies says where a primary's copies are to be. One that is replaced stays until the others are in step.
func (k *Keeper) chooseCopies(v *volume, claim *state.Claim) []string {
	l, want := &v.lead, claim.Policy().Copies-1
	var kept, spare []string
	away := map[string]step.Instant{}
	for _, node := range without(claim.Custody.Nodes(), k.env.Node) {
		if v.copyOn(node).Phase == disk.Away {
			away[node] = cmp.Or(l.away[node], k.env.Now)
		}
		switch image := k.statuses.Of(node).Image(v.name); {
		case !k.roster.Belongs(node) && k.informed():
		case image != nil && image.Failed, away[node] != 0 && k.reached(away[node]+rebuildAfter):
			spare = append(spare, node)
		default:
			kept = append(kept, node)
		}
	}
	l.away = away
	group := k.group(claim)
	rank := func(node string) int { return 2*step.Count(!v.inStep(node)) + step.Count(!shares(group, node)) }
	slices.SortStableFunc(kept, func(a, b string) int { return rank(a) - rank(b) })
	if len(kept) > want {
		kept, spare = kept[:want:want], slices.Concat(kept[want:], spare)
	}
	if len(kept) < want && k.reached(l.searched+searchAgain) && k.informed() {
		if node := k.bestNode(claim, group, slices.Concat(kept, spare), kept); node != "" {
			kept = append(kept, node)
			k.lookAgain()
		} else {
			l.searched = k.env.Now
		}
	}
	if len(kept) == want && !slices.ContainsFunc(kept, func(node string) bool { return !v.inStep(node) }) {
		spare = nil
	}
	if l.heir != "" && !slices.Contains(kept, l.heir) {
		kept, spare = append(kept, l.heir), without(spare, l.heir)
	}
	all := slices.Concat(kept, spare)
	return slices.Sorted(slices.Values(all[:min(len(all), disk.PeersMax)]))
}

func (v *volume) inStep(node string) bool { return v.copyOn(node).Phase == disk.Following }

// shares reports whether a node has an image of another claim of the same pods.
func shares(group []*state.Claim, node string) bool {
	return slices.ContainsFunc(group, func(c *state.Claim) bool { return c.Replicated() && slices.Contains(c.Custody.Nodes(), node) })
}

// bestNode finds one for another copy; empty if none can take it. It prefers the nodes of the pods' other claims, then those on which
// the pods could run, then other zones, then room.
func (k *Keeper) bestNode(claim *state.Claim, group []*state.Claim, taken, kept []string) (best string) {
	view, users := k.plan.View(), k.plan.Users(claim.Key)
	if view == nil {
		return ""
	}
	zone := func(node string) string { return k.catalog.Node(node).Labels[corev1.LabelTopologyZone] }
	var most []int64
	for _, n := range view.Nodes {
		if n.Name == k.env.Node || slices.Contains(taken, n.Name) || n.Health != scheduler.Serving || k.unable(n.Name, claim) != "" {
			continue
		}
		host, _ := k.plan.Together(users, n.Name)
		apart := !slices.ContainsFunc(append(kept, k.env.Node), func(other string) bool { return zone(other) == zone(n.Name) })
		score := []int64{int64(step.Count(shares(group, n.Name))), int64(step.Count(host != "")), int64(step.Count(apart)), k.statuses.Of(n.Name).Disks.Free}
		if slices.Compare(score, most) > 0 {
			best, most = n.Name, score
		}
	}
	return best
}

// unable says why a node cannot have a copy of a claim's volume; empty if it can.
func (k *Keeper) unable(node string, claim *state.Claim) string {
	if !k.statuses.Believed(node) {
		return "it is out of reach"
	}
	s := k.statuses.Of(node)
	switch image := s.Image(claim.Volume); {
	case s.Witness:
		return "it is a witness"
	case !s.Disks.Able:
		return cmp.Or(s.Disks.Reason, "its version of holon has no replicated volumes")
	case image != nil && image.Failed:
		return "its copy has failed: " + image.Problem
	case image != nil:
	case s.Disks.Free < claim.ImageSize():
		return "its disk has no room for " + claim.Request
	case len(s.Disks.Images) >= disk.VolumesMax:
		return "it has as many replicated volumes as a node can"
	}
	return ""
}
