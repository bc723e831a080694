package core

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
	"holon/crdt/state"
)

// index holds the records that planning needs, decoded, and remembers what has
// changed since the last plan. Everything else stays encoded.
type index struct {
	nodes      map[string]state.Node
	workloads  map[crdt.UID]*state.Workload
	byKey      map[state.Key]crdt.UID
	slots      map[crdt.UID]map[state.SlotIndex]state.Slot
	revisions  map[crdt.UID]map[string]revision
	podMeta    map[string]podMeta                    // by pod UID
	budgets    map[string]map[string]*budget         // by namespace and name
	policies   map[string]map[string]labels.Selector // of NetworkPolicies, likewise
	claims     claims
	snapshots  snapshots
	services   services
	priorities state.Priorities
	jobs       jobTimes
	crons      map[crdt.UID]*state.CronJob
	owned      map[crdt.UID]map[crdt.UID]owned // Jobs, by the UIDs of their CronJob and their own
	// retired workloads were deleted, or lost their name to an older object that
	// was created on the other side of a partition.
	retired map[crdt.UID]bool
	lives   lives
	// losers are those of the latter that nobody has deleted yet, with their keys.
	losers map[crdt.UID]state.Key

	// strays own slots, revisions or Jobs, have no workload or CronJob here, and are not
	// retired, as of the last plan.
	strays map[crdt.UID]bool
	// here are the slots whose home or stand-in is this node, by workload and index.
	here map[crdt.UID]map[state.SlotIndex]bool
	node string // this one
	// contested are the slots that have rivals.
	contested map[crdt.UID]map[state.SlotIndex]bool

	touched map[crdt.UID]bool // workloads to plan and derive again
	keys    map[state.Key]bool
	// calm are the workloads whose last plan holds whatever their runs report, short of a refusal.
	calm   map[crdt.UID]bool
	sheets map[crdt.UID]*sheet
}

// revision is a stored pod template.
type revision struct {
	state.Revision
	key   state.Key
	uid   crdt.UID
	born  crdt.Stamp
	owner state.Key
	birth crdt.Dot // of the workload
}

// podMeta is what users wrote on a derived pod.
type podMeta struct {
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	Status      map[string]any    `json:"status,omitempty"` // see state.KeptStatus
}

func newIndex(node string) index {
	return index{
		node: node, lives: newLives(), strays: map[crdt.UID]bool{}, here: map[crdt.UID]map[state.SlotIndex]bool{},
		nodes: map[string]state.Node{}, workloads: map[crdt.UID]*state.Workload{}, byKey: map[state.Key]crdt.UID{},
		slots: map[crdt.UID]map[state.SlotIndex]state.Slot{}, revisions: map[crdt.UID]map[string]revision{},
		podMeta: map[string]podMeta{}, budgets: map[string]map[string]*budget{}, services: newServices(), claims: newClaims(), snapshots: snapshots{state.NewBearers(), map[state.Key]*state.Snapshot{}}, retired: map[crdt.UID]bool{}, losers: map[crdt.UID]state.Key{},
		policies: map[string]map[string]labels.Selector{}, calm: map[crdt.UID]bool{}, sheets: map[crdt.UID]*sheet{},
		contested: map[crdt.UID]map[state.SlotIndex]bool{},
		jobs:      jobTimes{}, crons: map[crdt.UID]*state.CronJob{}, owned: map[crdt.UID]map[crdt.UID]owned{}, touched: map[crdt.UID]bool{}, keys: map[state.Key]bool{},
	}
}

func (x *index) touch(key state.Key) { x.keys[key] = true }

// touchWorkload has all of a workload planned and derived again.
func (x *index) touchWorkload(uid crdt.UID) {
	x.replan(uid)
	delete(x.sheets, uid)
}

// replan has a workload planned again, even a calm one, and keeps its sheet.
func (x *index) replan(uid crdt.UID) {
	x.touched[uid] = true
	delete(x.calm, uid)
}

// touchSlot has a workload planned again, and one of its slots derived.
func (x *index) touchSlot(id state.SlotID) {
	x.replan(id.Workload)
	x.outdate(id)
}

// reindex follows a changed record, nil if nothing is left of it. A record that does not make sense changes
// nothing that runs: the last good meaning stays, and it is said.
func (c *Core) reindex(key state.Key, rec *crdt.Record) {
	if unplanned(key) {
		c.changed(aPlainRecord)
		c.index.followLife(key, rec)
		c.filesChanged(key)
		return
	}
	x := &c.index
	x.touch(key)
	var err error
	if read := reindexers[key.Resource()]; read != nil {
		err = read(c, key, rec)
	}
	if err != nil {
		c.fact(true, key, "InvalidRecord", "%v; the last valid state stays in effect", err)
	}
	x.followLife(key, rec)
	c.levels.follow(key, rec)
}

// unplanned says that nothing follows from a record but what pods find in their
// files and variables: it is not kept decoded, and there may be very many.
func unplanned(key state.Key) bool { return state.Look(key.Resource()).Reader == state.Anybody }

type reindexer = func(c *Core, key state.Key, rec *crdt.Record) error

// reindexers follow the records of each kind by which nodes plan.
var reindexers = map[string]reindexer{
	state.Deployments: (*Core).reindexWorkload, state.Pods: (*Core).reindexWorkload, state.StatefulSets: (*Core).reindexWorkload,
	state.DaemonSets: (*Core).reindexWorkload, state.Jobs: (*Core).reindexWorkload,
	state.ReplicaSets: (*Core).reindexWorkload, state.ReplicationControllers: (*Core).reindexWorkload,
	state.CronJobs: func(c *Core, key state.Key, rec *crdt.Record) error {
		c.clocks.Doubt() // nobody has kept time while there were none
		return c.index.reindexCron(key, rec)
	},
	state.Slots: (*Core).reindexSlot, state.Revisions: inIndex((*index).reindexRevision), state.Nodes: inIndex((*index).reindexNode, aNode),
	state.PriorityClasses: inIndex((*index).reindexPriority, aPriority), state.PodMeta: inIndex((*index).reindexPodMeta, aPodMark),
	state.Claims: (*Core).reindexClaim, state.Volumes: (*Core).reindexVolume, state.Snapshots: (*Core).reindexSnapshot,
	state.Budgets: inIndex((*index).reindexBudget, aView), state.Services: inIndex((*index).reindexService, aView),
	state.Endpoints: inIndex((*index).reindexBacking, aView), state.EndpointSlices: inIndex((*index).reindexBacking, aView),
	state.Autoscalers: (*Core).reindexAutoscaler, state.NetworkPolicies: inIndex((*index).reindexPolicy, aNetworkPolicy),
	state.Members: func(c *Core, key state.Key, _ *crdt.Record) error {
		c.reindexMember(key)
		return nil
	},
	// Of these, followLife does all that is needed.
	state.Namespaces: nil, state.Tokens: nil, state.DataKeys: nil,
}

// inIndex is for what the index alone keeps, and says what has changed with it. Without that
// it is about one workload, which is touched.
func inIndex(f func(x *index, key state.Key, rec *crdt.Record) error, also ...change) reindexer {
	return func(c *Core, key state.Key, rec *crdt.Record) error {
		if err := f(&c.index, key, rec); err != nil {
			return err
		}
		for _, what := range also {
			c.changed(what)
		}
		return nil
	}
}

func (c *Core) reindexWorkload(key state.Key, rec *crdt.Record) error {
	x := &c.index
	before := x.byKey[key]
	if err := x.reindexWorkload(key, rec); err != nil {
		return err
	}
	x.jobs.follow(before, x.workloads[x.byKey[key]], c.now)
	return nil
}

func (x *index) reindexNode(key state.Key, rec *crdt.Record) error {
	n, ok, err := state.DecodeNode(key, rec)
	if err != nil {
		return err
	}
	_, _, name := key.Split()
	zone := x.zone(name)
	delete(x.nodes, name)
	if ok {
		x.nodes[name] = n
	}
	if x.zone(name) != zone {
		x.services.rezone()
	}
	return nil
}

func (x *index) reindexWorkload(key state.Key, rec *crdt.Record) error {
	w, err := state.DecodeWorkload(key, rec)
	if err != nil {
		return err
	}
	if w == nil {
		x.follow(key, rec, crdt.UID{})
		return nil
	}
	x.follow(key, rec, w.ObjectUID)
	delete(x.retired, w.UID)
	x.workloads[w.UID], x.byKey[key] = w, w.UID
	x.touchWorkload(w.UID) // it may be that of another object
	x.ownJob(w, rec.Live().Birth.Stamp)
	return nil
}

// follow retires all that a key has stood for, but for the object that bears its name
// now; zero: none.
func (x *index) follow(key state.Key, rec *crdt.Record, bearer crdt.UID) {
	x.retire(key)
	if rec != nil {
		for uid, o := range rec.Objects {
			x.retired[uid] = true
			x.touchWorkload(uid)
			if o.Dead == nil && bearer != (crdt.UID{}) && uid != bearer {
				x.losers[uid] = key
			}
		}
	}
	delete(x.byKey, key)
}

// retire forgets what a key stood for: its UID may be that of an object before it,
// and an object may go without a tombstone, deleted elsewhere and purged there.
func (x *index) retire(key state.Key) {
	gone := func(uid crdt.UID) {
		x.retired[uid] = true
		x.touchWorkload(uid)
		x.disownJob(uid)
		delete(x.workloads, uid)
		delete(x.crons, uid)
		delete(x.losers, uid)
	}
	if uid, ok := x.byKey[key]; ok {
		gone(uid)
	}
	for uid, at := range x.losers {
		if at == key {
			gone(uid)
		}
	}
}

func (x *index) reindexSlot(key state.Key, rec *crdt.Record) error {
	_, _, name := key.Split()
	id, err := state.ParseSlotID(name)
	if err != nil {
		return err
	}
	s, ok, err := state.DecodeSlot(key, rec)
	if err != nil {
		return err
	}
	x.touchSlot(id)
	if dropPart(x.contested, id.Workload, id.Index); len(s.Rivals) > 0 {
		setPart(x.contested, id.Workload, id.Index, true)
	}
	if !ok {
		dropPart(x.slots, id.Workload, id.Index)
		dropPart(x.here, id.Workload, id.Index)
		return nil
	}
	setPart(x.slots, id.Workload, id.Index, s)
	if s.Home.Node == x.node || s.HasStandIn() && s.StandIn.Node == x.node {
		setPart(x.here, id.Workload, id.Index, true)
	} else {
		dropPart(x.here, id.Workload, id.Index)
	}
	return nil
}

// setPart and dropPart change a map of maps in which no inner one is empty.
func setPart[A, B comparable, V any](m map[A]map[B]V, a A, b B, v V) {
	if m[a] == nil {
		m[a] = map[B]V{}
	}
	m[a][b] = v
}

func dropPart[A, B comparable, V any](m map[A]map[B]V, a A, b B) {
	delete(m[a], b)
	if len(m[a]) == 0 {
		delete(m, a)
	}
}

// owns reports whether slots or revisions of a workload are here, or Jobs of a CronJob.
func (x *index) owns(uid crdt.UID) bool {
	return len(x.slots[uid])+len(x.revisions[uid])+len(x.owned[uid]) > 0
}

// bears reports whether an object is here by which others go.
func (x *index) bears(uid crdt.UID) bool { return x.workloads[uid] != nil || x.crons[uid] != nil }

func (x *index) stray(uid crdt.UID) bool { return !x.bears(uid) && !x.retired[uid] && x.owns(uid) }

func revisionKey(namespace string, workload crdt.UID, hash string) state.Key {
	return state.MakeKey(state.Revisions, namespace, workload.String()+"-"+hash)
}

func (x *index) reindexRevision(key state.Key, rec *crdt.Record) error {
	_, _, name := key.Split()
	uid, hash, err := state.ParseRevisionName(name)
	if err != nil {
		return err
	}
	r := revision{key: key, Revision: state.Revision{Hash: hash}}
	x.touchWorkload(uid)
	live := rec.Live()
	if live == nil {
		dropPart(x.revisions, uid, hash)
		return nil
	}
	r.uid, r.born = live.UID, live.Birth.Stamp
	err = state.DecodeRegisters(key, live, map[string]any{
		state.RevisionTemplate: &r.Template, state.RevisionNumber: &r.Number, state.RevisionCreated: &r.Created,
		state.RevisionCause: &r.Cause, state.RevisionOwner: &r.owner, state.RevisionOwnerBirth: &r.birth,
	})
	if err != nil {
		return err
	}
	if r.Template == nil {
		return nil // its register has not arrived
	}
	setPart(x.revisions, uid, hash, r)
	return nil
}

func (x *index) reindexPodMeta(key state.Key, rec *crdt.Record) error {
	_, _, uid := key.Split()
	obj, ok, err := state.DecodeObject(rec)
	if err != nil {
		return err
	}
	delete(x.podMeta, uid)
	if ok {
		var m podMeta
		if err := state.Convert(obj.Value, &m); err != nil {
			return err
		}
		x.podMeta[uid] = m
	}
	return nil
}

// template is the pod template of a workload at a revision; nil if it has not
// arrived here. A bare Pod has one at a time, whatever its slot began with: it has
// no rollout.
func (x *index) template(uid crdt.UID, hash string) *corev1.PodTemplateSpec {
	if w := x.workloads[uid]; w != nil && (w.Revision == hash || w.OneTemplate()) {
		return w.Template
	}
	if r, ok := x.revisions[uid][hash]; ok {
		return r.Template
	}
	return nil
}

func (x *index) reindexPriority(key state.Key, rec *crdt.Record) error {
	class, ok, err := state.DecodePriorityClass(key, rec)
	if err != nil {
		return err
	}
	_, _, name := key.Split()
	x.priorities.Put(name, class, ok)
	return nil
}

func (x *index) reindexPolicy(key state.Key, rec *crdt.Record) error {
	selector, err := state.DecodePolicySelector(key, rec)
	if err != nil {
		return err
	}
	if _, namespace, name := key.Split(); selector == nil {
		dropPart(x.policies, namespace, name)
	} else {
		setPart(x.policies, namespace, name, selector)
	}
	return nil
}
