package replicated

import (
	"cmp"
	"fmt"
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
func (k *Keeper) chooseCopies(v *volume, claim *state.Claim, g *group) []string {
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
	merits := k.merits(claim, g, kept)
	slices.SortStableFunc(kept, func(a, b string) int {
		return cmp.Or(step.Count(v.inStep(b))-step.Count(v.inStep(a)), merits[b].compare(merits[a]))
	})
	if len(kept) > want {
		kept, spare = kept[:want:want], slices.Concat(kept[want:], spare)
	}
	if len(kept) < want && k.reached(l.searched+searchAgain) && k.informed() {
		if node, _ := k.bestNode(claim, g, slices.Concat(kept, spare), kept); node != "" {
			kept = append(kept, node)
			k.lookAgain()
		} else {
			l.searched = k.env.Now
		}
	}
	complete := len(kept) == want && !slices.ContainsFunc(kept, func(node string) bool { return !v.inStep(node) })
	if complete {
		spare = nil
	}
	wish := cmp.Or(k.refuge(v, claim, g), k.betterPrimary(g))
	if wish.node == "" && complete {
		wish = k.betterCopy(claim, g, kept)
	}
	if extra := cmp.Or(l.heir, k.pursue(v, claim, wish)); extra != "" && !slices.Contains(kept, extra) {
		kept, spare = append(kept, extra), without(spare, extra)
	}
	all := slices.Concat(kept, spare)
	return slices.Sorted(slices.Values(all[:min(len(all), disk.PeersMax)]))
}

func (v *volume) inStep(node string) bool { return v.copyOn(node).Phase == disk.Following }

// merit is how good a node is for a copy. The earlier fields weigh more.
type merit struct {
	suits    bool // the pods are not barred from it
	holdsAll bool // it has room for all their replicated volumes
	runs     int  // how many of them could run there now
	gathered bool // the copies of the group's anchor are there
	apart    bool // its zone has no other image
}

func (m merit) compare(o merit) int {
	list := func(m merit) []int {
		return []int{step.Count(m.suits), step.Count(m.holdsAll), m.runs, step.Count(m.gathered), step.Count(m.apart)}
	}
	return slices.Compare(list(m), list(o))
}

// meritOf judges a node as the place of a copy beside some others.
func (k *Keeper) meritOf(claim *state.Claim, g *group, node string, others []string) merit {
	zone := func(node string) string { return k.catalog.Node(node).Labels[corev1.LabelTopologyZone] }
	anchor := g.anchor()
	return merit{
		suits: !g.hosts[node].Barred, holdsAll: k.holdsAll(node, g), runs: g.hosts[node].Runs,
		gathered: anchor.Key != claim.Key && slices.Contains(anchor.Custody.Nodes(), node),
		apart:    zone(node) != zone(k.env.Node) && !slices.ContainsFunc(others, func(other string) bool { return zone(other) == zone(node) }),
	}
}

func (k *Keeper) merits(claim *state.Claim, g *group, copies []string) map[string]merit {
	merits := map[string]merit{}
	for _, node := range copies {
		merits[node] = k.meritOf(claim, g, node, without(copies, node))
	}
	return merits
}

// bestNode finds one for another copy; empty if none can take it. Among equals it prefers one that has images of the group, and then room.
func (k *Keeper) bestNode(claim *state.Claim, g *group, taken, kept []string) (best string, its merit) {
	var most []int64
	for _, node := range k.roster.Nodes() {
		if node == k.env.Node || slices.Contains(taken, node) || k.catalog.Health(node) != scheduler.Serving || k.unable(node, claim) != "" {
			continue
		}
		m, rest := k.meritOf(claim, g, node, kept), []int64{int64(g.images(node)), k.statuses.Of(node).Disks.Free}
		if best == "" || cmp.Or(m.compare(its), slices.Compare(rest, most)) > 0 {
			best, its, most = node, m, rest
		}
	}
	return best, its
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
		return fmt.Sprintf("its disk has no room for %dMi", claim.ImageSize()>>20)
	case len(s.Disks.Images) >= disk.VolumesMax:
		return "it has as many replicated volumes as a node can"
	default:
		return k.storage.OverShare(node, claim)
	}
	return ""
}
