// Package catalog holds the decoded records that plans are made from: workloads with their slots
// and revisions, Nodes, and the objects that say how pods are treated. It keeps no lists of work.
package catalog

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
)

// Catalog is those records. The maps and pointers that its methods return are shared: read only.
// A record that does not decode changes nothing, so its last valid state stays in effect.
type Catalog struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses

	workloads map[crdt.UID]*state.Workload
	crons     map[crdt.UID]*state.CronJob
	byKey     map[state.Key]crdt.UID // of both
	slots     map[crdt.UID]map[state.SlotIndex]state.Slot
	here      map[crdt.UID]map[state.SlotIndex]bool // slots whose home or stand-in is this node
	contested map[crdt.UID]map[state.SlotIndex]bool // slots that were created on both sides of a split
	revisions map[crdt.UID]map[string]Revision      // by hash
	owned     map[crdt.UID]map[crdt.UID]owned       // Jobs, by the UIDs of their CronJob and their own
	takers    map[state.RunID]map[state.SlotID]bool // the slots that have taken over a run
	loose     map[string]map[crdt.UID]bool          // see Loose
	jobs      jobTimes
	// retired workloads were deleted, or lost their name to an older object that
	// was created on the other side of a partition.
	retired map[crdt.UID]bool
	losers  map[crdt.UID]state.Key // those of the latter that nobody has deleted yet
	orphans int

	nodes      map[string]state.Node
	amendments map[string]map[string]*amended                  // by namespace and pod UID
	quotas     map[string]map[string]*corev1.ResourceQuotaSpec // by namespace and name
	adopted    defaults.Set
	budgets    map[string]map[string]*state.Budget   // by namespace and name
	policies   map[string]map[string]labels.Selector // of NetworkPolicies, likewise
	priorities state.Priorities
}

// New makes an empty catalog.
func New(env *step.Env, ro *roster.Roster) *Catalog {
	return &Catalog{
		env: env, roster: ro, statuses: ro.Statuses,
		workloads: map[crdt.UID]*state.Workload{}, crons: map[crdt.UID]*state.CronJob{}, byKey: map[state.Key]crdt.UID{},
		slots: map[crdt.UID]map[state.SlotIndex]state.Slot{}, here: map[crdt.UID]map[state.SlotIndex]bool{},
		contested: map[crdt.UID]map[state.SlotIndex]bool{}, revisions: map[crdt.UID]map[string]Revision{},
		owned: map[crdt.UID]map[crdt.UID]owned{}, jobs: jobTimes{}, retired: map[crdt.UID]bool{}, losers: map[crdt.UID]state.Key{},
		nodes: map[string]state.Node{}, amendments: map[string]map[string]*amended{}, quotas: map[string]map[string]*corev1.ResourceQuotaSpec{},
		takers: map[state.RunID]map[state.SlotID]bool{}, loose: map[string]map[crdt.UID]bool{},
		budgets: map[string]map[string]*state.Budget{}, policies: map[string]map[string]labels.Selector{},
	}
}

// Readers are the functions that take the changed records of the catalog's kinds, by resource.
func (c *Catalog) Readers() map[string]func(state.Key, *crdt.Record) error {
	return map[string]func(state.Key, *crdt.Record) error{
		state.Deployments: c.readWorkload, state.StatefulSets: c.readWorkload, state.DaemonSets: c.readWorkload,
		state.ReplicaSets: c.readWorkload, state.ReplicationControllers: c.readWorkload,
		state.Pods: c.readWorkload, state.Jobs: c.readWorkload, state.CronJobs: c.readCronJob,
		state.Slots: c.readSlot, state.Revisions: c.readRevision, state.Nodes: c.readNode, state.PodMeta: c.readAmendment,
		state.PriorityClasses: c.readPriority, state.NetworkPolicies: c.readPolicy, state.Budgets: c.readBudget,
		state.Quotas: c.readQuota, state.Namespaces: c.readNamespace,
	}
}

// Audit compares the sets of slots with a scan of all slots.
func (c *Catalog) Audit(say step.Say) {
	here := map[crdt.UID]map[state.SlotIndex]bool{}
	for uid, slots := range c.slots {
		for i, s := range slots {
			if c.contested[uid][i] != (len(s.Rivals) > 0) {
				say("slot %s has the rivals %v, and is contested: %v", s.ID, s.Rivals, c.contested[uid][i])
			}
			if s.Home.Node == c.env.Node || s.HasStandIn() && s.StandIn.Node == c.env.Node {
				step.SetIn(here, uid, i, true)
			}
		}
	}
	if !reflect.DeepEqual(here, c.here) {
		say("slots here are %v, kept is %v", here, c.here)
	}
}
