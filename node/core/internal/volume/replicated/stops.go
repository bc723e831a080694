package replicated

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/step"
	"holon/node/disk"
)

// A node that stops as planned says so in its status, and then waits until nobody depends on it:
//
//   - A primary that stays takes a copy that goes down out of the register, while that copy can still vote for this.
//   - A primary that goes down keeps its copies in the register, so that one can take over if it does not return. They and the
//     voters stay until it has unmounted the volume, or its pods could not make their last writes.
//
// Every node ends its own pods before it waits for others, so two nodes that have copies of each other's volumes do not deadlock.

// togetherWithin is how far apart two machines may begin to shut down and still count as going down together.
const togetherWithin = 2 * time.Second

// GoesDown reports whether the last word of a node is that it is about to stop.
func (k *Keeper) GoesDown(node string) bool {
	s := k.statuses.Of(node)
	return s != nil && (s.Draining || slices.ContainsFunc(s.Conditions, func(c state.Condition) bool { return c.Reason == step.NodeShutdown }))
}

// pinnable selects the copies that may be in the register.
func (k *Keeper) pinnable(v *volume, copies []string) (nodes []string) {
	enough, going := len(k.votes.View().Voters) >= votersLeast, map[string]step.Instant{}
	for _, node := range copies {
		may := slices.Contains(v.note.Pinned, node)
		switch {
		case !enough: // if this node's own departure has made them too few, a copy must still be able to take over from it
			may = may && k.votes.Report().Resigns
		case !k.GoesDown(node):
			may = true
		case !k.run.Ending() && !k.GoesDown(k.env.Node):
			going[node] = cmp.Or(v.lead.going[node], k.env.Now)
			may = may && !k.reached(going[node]+togetherWithin)
		}
		if may {
			nodes = append(nodes, node)
		}
	}
	v.lead.going = going
	return nodes
}

// Cedable reports whether a node that goes down may hand a claim's volume to a node, without copying anything first.
func (k *Keeper) Cedable(claim *state.Claim, to string) bool {
	return claim.Replicated() && claim.Policy().Failover != valid.FailoverManual && slices.Contains(k.InStep(claim), to) && !k.GoesDown(to)
}

// Unwritten lists the claims of which this node is the primary, and to which no pod writes any more.
func (k *Keeper) Unwritten() []*state.Claim {
	return slices.DeleteFunc(slices.Clone(k.bound()), func(claim *state.Claim) bool {
		v := k.volumes[claim.Volume]
		return v == nil || !v.primary || k.written(claim)
	})
}

// Duties is what keeps a node from stopping after its own pods have ended.
type Duties struct {
	// Own counts the volumes that it has yet to unmount, to sync to their copies or to hand over.
	Own int
	// Pinning are the primaries that stay, and have yet to take its copy out of the register.
	Pinning []string
	// Ending are the nodes that go down too, and whose pods need its copy or its vote until they have ended.
	Ending []string
	// Runs and Grace say how long that may take: the most pods on one of those nodes, and their longest grace period.
	Runs  int
	Grace time.Duration
}

// Duties looks at what this node and the others say now.
func (k *Keeper) Duties() (d Duties) {
	me := k.env.Node
	for _, claim := range k.bound() {
		c, v := &claim.Custody, k.volumes[claim.Volume]
		switch {
		case v == nil:
		case v.primary:
			lags := slices.ContainsFunc(v.state.Copies, func(c disk.CopyState) bool { return c.Phase == disk.Following && c.Lag > 0 })
			d.Own += step.Count(v.state.Mount != disk.Unmounted || lags)
		case c.Primary == me || !k.statuses.Believed(c.Primary):
		case c.Heir != "" && slices.Contains(c.Copies, me): // until the heir writes, nobody else may know of the handover
			d.Own++
		case slices.Contains(c.Current, me) && !k.GoesDown(c.Primary) && !slices.Contains(d.Pinning, c.Primary):
			d.Pinning = append(d.Pinning, c.Primary)
		}
	}
	for _, node := range k.roster.LiveNodes() {
		if s := k.statuses.Of(node); node != me && k.statuses.Believed(node) && k.GoesDown(node) && k.neededBy(s) {
			d.Ending, d.Runs, d.Grace = append(d.Ending, node), max(d.Runs, len(s.Runs)), max(d.Grace, k.longestGrace(s))
		}
	}
	return d
}

// neededBy reports whether another node still has a use for this one's copies or its vote. Pods that run under a lease need the vote too.
func (k *Keeper) neededBy(s *state.NodeStatus) bool {
	me := k.env.Node
	voter := slices.ContainsFunc(k.votes.View().Voters, func(one votes.Voter) bool { return one.Name == me && !one.Lost })
	writes := func(image state.Image) bool {
		return image.Primary && (image.Mounted && voter || slices.ContainsFunc(image.Copies, func(c state.ImageCopy) bool {
			return c.Node == me && c.State.InStep() && (image.Mounted || c.Lag > 0)
		}))
	}
	leased := func(r state.RunStatus) bool {
		return r.Fence != 0 && slices.ContainsFunc(r.Containers, func(c state.ContainerStatus) bool { return c.State == "running" })
	}
	return slices.ContainsFunc(s.Disks.Images, writes) || voter && slices.ContainsFunc(s.Runs, leased)
}

func (k *Keeper) longestGrace(s *state.NodeStatus) time.Duration {
	seconds := int64(corev1.DefaultTerminationGracePeriodSeconds)
	for i := range s.Runs {
		if w := k.catalog.Workload(s.Runs[i].Slot.Workload); w != nil && w.Template != nil && w.Template.Spec.TerminationGracePeriodSeconds != nil {
			seconds = max(seconds, *w.Template.Spec.TerminationGracePeriodSeconds)
		}
	}
	return time.Duration(min(seconds, int64(graceMax/time.Second))) * time.Second
}

// graceMax bounds what another node's pods can add to a stop. systemd ends a whole shutdown after 30 minutes.
const graceMax = 20 * time.Minute

// stillMounted is what the status says of a mount. The copies of a node that goes down wait for that to end, and an unmount still writes.
func (k *Keeper) stillMounted(s *disk.State) bool {
	return s.Mount == disk.Mounted || s.Mount == disk.Unmounting && k.run.Ending()
}
