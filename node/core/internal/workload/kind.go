// Package workload says how the kinds of workload differ, one file for each. It has no state: plan,
// run and show ask a Kind instead of asking which kind they have before them.
package workload

import (
	"cmp"

	"holon/crdt/state"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// Kind is the behaviour of one kind of workload. A view is nil before the first plan.
type Kind interface {
	Traits() Traits
	// PodName names the pod that shows a run.
	PodName(w *state.Workload, slot state.SlotID, revision string, run state.RunID) string
	// Slots lists the wanted slots in order, including those that were never written.
	Slots(c *Cluster, view *scheduler.View, w *state.Workload) []state.Slot
	// Wants reports whether one slot is among them.
	Wants(c *Cluster, view *scheduler.View, w *state.Workload, index state.SlotIndex) bool
	// FirstRevision is what a slot runs that is created now.
	FirstRevision(c *Cluster, w *state.Workload, index state.SlotIndex) string
	// Place finds nodes for the wanted slots, and books them in the view.
	Place(c *Cluster, view *scheduler.View, w *state.Workload, slots []state.Slot) scheduler.Plan
	// Advance says what else is to be written, such as the next steps of a rollout. It may add
	// to placed when the workload has to be planned again.
	Advance(c *Cluster, view *scheduler.View, w *state.Workload, slots []state.Slot, placed *scheduler.Plan) []step.Action
	// Evicted gives the registers of the workload that record the eviction of a run for good.
	// Nil means that its slot is only refused here and runs elsewhere.
	Evicted(c *Cluster, w *state.Workload, slot *state.Slot, run state.RunID, why string) map[string][]byte
	// Show publishes the workload with its status, and its revisions.
	Show(c *Cluster, view *scheduler.View, w *state.Workload, sum *Summary, d Display)
}

// Traits are the differences between kinds that need no code of their own.
type Traits struct {
	// Exclusive slots never run twice where somebody can see it, so they have no handover.
	Exclusive bool
	// Ordinal pods are named by their slot, so a name passes from one run to the next.
	Ordinal bool
	// Finite pods run to completion, and serve nobody.
	Finite bool
	// PerNode slots belong to one node each, and no other takes them over.
	PerNode bool
	// IsPod says that the workload's object is its only pod.
	IsPod bool
	// Coupled pods depend on each other, so the workload is always planned and shown as a whole.
	Coupled bool
}

// Of is the kind of a workload.
func Of(w *state.Workload) Kind {
	switch w.Key.Resource() {
	case state.Pods:
		return barePod{}
	case state.Jobs:
		return job{}
	case state.StatefulSets:
		return statefulSet{}
	case state.DaemonSets:
		return daemonSet{}
	case state.Deployments:
		return deployment{}
	}
	return replicaSet{}
}

// TraitsOf are those of a workload's kind. One that runs at most once is Exclusive, whatever its kind.
func TraitsOf(w *state.Workload) Traits {
	t := Of(w).Traits()
	t.Exclusive = t.Exclusive || w.Term > 0
	return t
}

// Cluster is what kinds may read.
type Cluster struct {
	Env      *step.Env
	Roster   *roster.Roster
	Statuses *roster.Statuses
	Catalog  *catalog.Catalog
	Votes    *votes.Votes
}

// Display is where a kind shows its API objects.
type Display interface {
	// Outdated says that an object exists, and reports whether it has to be published because it was
	// last made from other inputs. They must be comparable.
	Outdated(key state.Key, inputs any) bool
	Publish(key state.Key, value map[string]any, token uint64)
	// Stalled reports whether a rollout has made no progress for longer than the workload allows.
	Stalled(w *state.Workload, n state.Counts) bool
	// OverQuota says why a workload cannot have all of its pods; empty if no quota is in the way.
	OverQuota(w *state.Workload) string
}

// inputs are what a workload's object is made from.
type inputs[Status comparable] struct {
	workload *state.Workload
	status   Status
	token    uint64
	quota    string
}

// showAs publishes a workload with a status, unless it is shown so already.
func showAs[Status comparable](c *Cluster, d Display, w *state.Workload, status Status, face func(*state.Workload, Status) map[string]any) {
	if in := (inputs[Status]{w, status, c.Env.Token(w.Key), d.OverQuota(w)}); d.Outdated(w.Key, in) {
		d.Publish(w.Key, state.WithSkipped(state.WithReplicaFailure(face(w, status), cmp.Or(w.Admission.Refusal, in.quota)), w.Admission.Skipped), in.token)
	}
}
