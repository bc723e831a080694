// Package show derives the API objects that are never stored as they are read: Pods, ReplicaSets,
// and the statuses of workloads, Nodes, namespaces, claims and disruption budgets.
package show

import (
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/node/core/rollout"
)

// Presenter publishes what has changed, and retracts what has ceased to exist.
type Presenter struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	gc       *gc.Collector
	storage  *storage.Storage
	cluster  *workload.Cluster
	plan     *plan.Planner
	changes  step.Cursor

	board        *Board
	explanations []Explanation // of this Step

	// What is to be derived.
	allDue   bool
	due      map[crdt.UID]bool  // workloads
	dueKeys  map[state.Key]bool // other objects
	dueNodes map[string]bool
	stalls   step.Alarms // when rollouts run out of time

	// What is shown.
	objects   map[crdt.UID]map[state.Key]bool // by workload; false: another one shows an object of that name
	sheets    map[crdt.UID]*sheet
	pods      map[state.Key]madePod
	nodes     map[string]madeNode
	standings map[string]standing     // of nodes, as the sheets know them
	volumes   map[state.Key]state.Key // the PersistentVolume of each claim
	budgets   map[state.Key]*budget

	specs     map[crdt.UID]map[string]madeSpec // costly to make; by workload and revision
	lastRuns  map[state.Key]state.RunID        // the runs that last had the names of StatefulSets' pods that are gone
	progress  map[crdt.UID]rollout.Progress    // of Deployments
	dismissed map[state.RunID]bool             // runs whose end a user does not want to wait for
	display   display                          // of the workload that is being derived
}

// New makes a presenter that has shown nothing.
func New(c *workload.Cluster, collector *gc.Collector, st *storage.Storage, pl *plan.Planner) *Presenter {
	return &Presenter{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, gc: collector, storage: st, cluster: c, plan: pl,
		board: &Board{inputs: map[state.Key]any{}, uids: map[state.Key]string{}}, allDue: true, due: map[crdt.UID]bool{}, dueKeys: map[state.Key]bool{}, dueNodes: map[string]bool{},
		objects: map[crdt.UID]map[state.Key]bool{}, sheets: map[crdt.UID]*sheet{}, pods: map[state.Key]madePod{}, nodes: map[string]madeNode{},
		standings: map[string]standing{}, volumes: map[state.Key]state.Key{}, budgets: map[state.Key]*budget{},
		specs: map[crdt.UID]map[string]madeSpec{}, lastRuns: map[state.Key]state.RunID{}, progress: map[crdt.UID]rollout.Progress{},
		dismissed: map[state.RunID]bool{},
	}
}

// Board is where later parts publish their objects.
func (pr *Presenter) Board() *Board { return pr.board }

// Take returns what was published and explained since the last call.
func (pr *Presenter) Take() (objects []Derived, explanations []Explanation) {
	pr.board.noteUIDs()
	objects, explanations = pr.board.out, pr.explanations
	pr.board.out, pr.explanations = nil, nil
	return objects, explanations
}

// Follow reads the journal. A change of a workload only invalidates what is kept of it; it is derived
// once it has been planned with that change.
func (pr *Presenter) Follow() {
	for ch := range pr.env.Journal.Read(&pr.changes) {
		switch uid := ch.Slot.Workload; ch.Kind {
		case step.NameReassigned, step.PriorityChanged, step.PodMetaChanged:
			clear(pr.sheets)
		case step.WorkloadChanged, step.ClaimChanged:
			delete(pr.sheets, uid)
		case step.SlotChanged:
			pr.invalidate(ch.Slot)
		case step.RunChanged, step.RunRefused:
			if pr.invalidate(ch.Slot); pr.sheets[uid] != nil && pr.plan.Batching(uid) {
				pr.due[uid] = true // a row is cheap, and Services should not wait for the plan
			}
		case step.StatusHeard:
			pr.dueNodes[ch.Node] = true
			pr.noteStanding(ch.Node)
		case step.ObjectChanged:
			pr.dueKeys[ch.Key] = true
		case step.AllPlanned:
			pr.allDue = true
		case step.WorkloadPlanned, step.PlanKept:
			pr.due[uid] = true
		case step.ReasonChanged:
			pr.invalidate(ch.Slot)
			pr.due[uid] = true
		case step.SlotsReplaced, step.RunTaken: // both hands show the change in one step, so that nobody sees the pod go
			delete(pr.sheets, uid)
			pr.due[uid] = true
		}
	}
}

// Pending reports whether something has changed that is not shown yet.
func (pr *Presenter) Pending() bool {
	return pr.allDue || len(pr.due)+len(pr.dueKeys)+len(pr.dueNodes) > 0
}

// Step publishes what has changed.
func (pr *Presenter) Step() {
	pr.Follow()
	for _, uid := range pr.stalls.Ring(pr.env.Now) {
		pr.due[uid] = true
	}
	if pr.Pending() {
		pr.derive()
	}
	if at := pr.stalls.Next(); at != 0 {
		pr.env.Wake(at)
	}
}

func (pr *Presenter) derive() {
	if pr.allDue {
		pr.addAll()
	}
	for _, uid := range step.SortedUIDs(pr.due) {
		pr.deriveWorkload(uid)
	}
	pr.deriveBudgets()
	for _, key := range step.SortedKeys(pr.dueKeys) {
		switch resource, _, name := key.Split(); resource {
		case state.Namespaces:
			pr.deriveNamespace(key)
		case state.ReplicaSets:
			pr.showAdopted(key)
		case state.Claims:
			pr.deriveClaim(key)
		case state.Volumes:
			pr.deriveVolume(key)
		case state.Nodes:
			pr.dueNodes[name] = true
		}
	}
	for _, name := range step.SortedKeys(pr.dueNodes) {
		if pr.deriveNode(name) {
			pr.env.Journal.Note(step.NodeShown)
		}
	}
	// Maps that were large once stay slow to range over. There are few nodes.
	pr.allDue, pr.due, pr.dueKeys = false, map[crdt.UID]bool{}, map[state.Key]bool{}
	clear(pr.dueNodes)
}

// addAll makes everything due that may look different when nodes come or go.
func (pr *Presenter) addAll() {
	for uid := range pr.catalog.Workloads() {
		pr.due[uid] = true
	}
	for uid := range pr.catalog.CronJobs() {
		pr.due[uid] = true
	}
	for uid := range pr.objects {
		pr.due[uid] = true
	}
	for key := range pr.storage.Claims() {
		pr.dueKeys[key] = true
	}
	for name := range pr.catalog.Nodes() {
		pr.dueNodes[name] = true
	}
	for name := range pr.nodes {
		pr.dueNodes[name] = true
	}
	for name := range pr.roster.Names() {
		pr.noteStanding(name)
	}
}

// Audit compares what the presenter keeps with what it would derive from nothing.
func (pr *Presenter) Audit(say step.Say) {
	if pr.Pending() {
		return
	}
	if pr.auditSheets(say); !pr.plan.AnyBatching() { // budgets add up several workloads
		pr.auditBudgets(say)
	}
}
