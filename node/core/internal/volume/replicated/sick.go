package replicated

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/disk"
)

// A primary that cannot serve gives its volume up through its status alone, which needs no disk, runtime or other process. It
// stops nothing itself: a current copy on a healthy node takes over through the voters (P4), or else all stays as it is.
//
//   - If its engine makes no progress, it calls all its images failed.
//   - If its pods are down and it lacks the means to bring them back, it yields.
//   - If a start fails on a node that seems healthy, the application may be to blame. So each node with a copy gets one try.

const (
	// yieldAfter is how long the pods of a sick node are down before it yields. A restart of Podman takes less.
	yieldAfter = 7 * time.Second
	// A pod that was down for chronicAfter before its node fell sick is no reason to restart the others.
	chronicAfter = time.Minute
	// A node that fails to start the pods tries a move after moveAfter, which ends the other pods in good order, and yields after
	// startPatience.
	moveAfter     = 10 * time.Second
	startPatience = 25 * time.Second
	// provenAfter is how long the pods have to serve elsewhere to show that they are not to blame.
	provenAfter = 10 * time.Second
	// gaveUpShown is how long a node's status says that it has given a volume up.
	gaveUpShown = 10 * time.Minute
)

// sickness tracks this node's failures to serve a volume. It is not stored, so a restart of the daemon clears it.
type sickness struct {
	why    string
	since  step.Instant // 0: it serves, or is not the primary
	yields bool

	tried       string       // the revisions of the pods that have failed to start here
	servedSince step.Instant // they have served since
	gaveUp      state.Trouble
	gaveUpAt    step.Instant
}

// examine finds out whether a primary fails to serve, and for how long.
func (k *Keeper) examine(v *volume, claim *state.Claim) {
	sick, outage := &v.sickness, k.run.OutageOf(claim)
	ofNode, ofStart := k.env.Host.NetworkError, outage.Unstarted
	if outage.Since != 0 && (!outage.Partial || cmp.Or(sick.since, k.env.Now) < outage.Since+chronicAfter) {
		ofNode = cmp.Or(k.env.DiskError(), k.env.RuntimeError(), ofNode)
	}
	if v.order.Mount && v.state.Mount != disk.Mounted && v.state.Flaw.Kind != disk.Damaged {
		ofStart = cmp.Or(v.state.Problem, ofStart)
	}
	if v.lead.heir != "" && sick.since != 0 { // the move has stopped the pods, and may be stuck for the same cause
		ofStart = cmp.Or(ofStart, sick.why)
	}
	sick.why = cmp.Or(ofNode, ofStart)
	if sick.why == "" || k.env.Ablate == step.SickRule {
		sick.since, sick.yields = 0, false
		return
	}
	sick.since = cmp.Or(sick.since, k.env.Now)
	if ofNode != "" {
		since := sick.since
		if k.env.Health.Runtime != "" && outage.Since != 0 { // that verdict has taken its time already
			since = outage.Since
		}
		sick.yields = k.reached(since + yieldAfter)
		return
	}
	if k.reached(sick.since + moveAfter/2) { // before any move can begin
		sick.tried = k.members(claim).revisions()
	}
	sick.yields = k.reached(sick.since + startPatience)
}

// remember keeps what a node knows of failed starts for as long as it holds, and notes when it has lost a volume over one.
func (k *Keeper) remember(v *volume, claim *state.Claim) {
	sick := &v.sickness
	if !v.primary && sick.since != 0 {
		if sick.tried != "" {
			sick.gaveUp = state.Trouble{Reason: "VolumeGivenUp", About: claim.Key, Text: sick.why, Since: k.env.Clocks.Own(k.env.Now) / 1000}.Abridged()
			sick.gaveUpAt = k.env.Now
		}
		sick.since, sick.yields = 0, false
	}
	if sick.tried == "" {
		return
	}
	g := k.members(claim)
	if slices.ContainsFunc(g.users, func(u plan.User) bool { return u.Workload.Job == nil && !k.statuses.Served(u.Slot.ID) }) || k.startsFail(claim) {
		sick.servedSince = 0
	} else {
		sick.servedSince = cmp.Or(sick.servedSince, k.env.Now)
	}
	if sick.tried != g.revisions() || sick.servedSince != 0 && k.reached(sick.servedSince+provenAfter) {
		sick.tried, sick.servedSince = "", 0
	}
}

// startsFail reports whether a claim's primary still fails to start a pod. An older revision of that may serve meanwhile.
func (k *Keeper) startsFail(claim *state.Claim) bool {
	if claim.Node == k.env.Node {
		return k.volumes[claim.Volume].sickness.since != 0
	}
	image := k.imageOn(claim.Node, claim)
	return image == nil || image.Tried || !image.Mounted
}

// revisions changes when the user changes a service of a group. The Jobs of a CronJob come and go by themselves.
func (g *group) revisions() string {
	var all []string
	for _, u := range g.users {
		if u.Workload.Job == nil {
			all = append(all, u.Workload.Revision)
		}
	}
	slices.Sort(all)
	return fmt.Sprint(slices.Compact(all)) // never empty
}

// hasTried reports whether the pods of a group have failed to start on a node.
func (k *Keeper) hasTried(node string, g *group) bool {
	return slices.ContainsFunc(g.claims, func(c *state.Claim) bool {
		image := k.imageOn(node, c)
		return image != nil && image.Tried
	})
}

// refuge is the copy to which a primary moves a volume whose pods it fails to start.
func (k *Keeper) refuge(v *volume, claim *state.Claim, g *group) wish {
	sick := &v.sickness
	if sick.since == 0 || sick.tried == "" || k.statuses.Own().Sick() || !k.reached(sick.since+moveAfter) {
		return wish{}
	}
	for _, node := range claim.Custody.Copies {
		if k.Cedable(claim, node) && g.hosts[node].Why == "" && k.holdsAll(node, g) && !k.hasTried(node, g) {
			return wish{node: node, primary: true}
		}
	}
	return wish{}
}

// yielded reports whether a primary in reach asks to be replaced, and this node would do better.
func (k *Keeper) yielded(v *volume, claim *state.Claim) bool {
	primary := k.statuses.Of(claim.Node)
	if !k.statuses.Believed(claim.Node) || k.statuses.Own().Sick() ||
		!slices.ContainsFunc(primary.Disks.Images, func(i state.Image) bool { return i.Yields != "" || i.Tried }) && !primary.Sick() {
		return false
	}
	// The claims of a group go together, also if only one of them has the pod that fails, or has left already.
	g := k.recentGroup(v, claim)
	asked := slices.ContainsFunc(g.claims, func(c *state.Claim) bool {
		image := primary.Image(c.Volume)
		return image != nil && (image.Yields != "" || c.Node == k.env.Node)
	})
	manual := slices.ContainsFunc(g.claims, func(c *state.Claim) bool { return c.Policy().Failover == valid.FailoverManual })
	s := k.succession(claim, g, nil)
	return asked && !manual && s.onward == "" && slices.Contains(s.line, k.env.Node) && (primary.Sick() || !k.hasTried(k.env.Node, g))
}

// failAll reports every image as failed while the engine is stuck. Older nodes understand that too, and take over.
func failAll(d *state.Disks, node, why string) {
	d.Able, d.Reason = false, short(why)
	for i, image := range d.Images {
		d.Images[i] = state.Image{
			Volume: image.Volume, Term: image.Term, Size: image.Size, Failed: true, Problem: d.Reason,
			Waits: short(fmt.Sprintf("its image on %s has failed (%s)", node, why)),
		}
	}
}

// Troubles are this part's share of those in the node's status.
func (k *Keeper) Troubles() (list []state.Trouble) {
	if h := &k.env.Health; h.Volumes != "" && h.Disk == "" { // which is a condition
		list = append(list, state.Trouble{Reason: "VolumesNotServed", Text: h.Volumes}.Abridged())
	}
	for _, name := range step.SortedKeys(k.volumes) {
		v := k.volumes[name]
		if sick := &v.sickness; sick.gaveUpAt != 0 && !v.primary && k.env.Now < sick.gaveUpAt+gaveUpShown {
			list = append(list, sick.gaveUp)
		}
	}
	return list
}
