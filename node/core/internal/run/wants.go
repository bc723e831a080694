package run

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/node/core/podspec"
	"holon/runtime"
)

// wants turns slots into runs. It asks the gate which of them belong here, and remembers when to ask again.
type wants struct {
	env       *step.Env
	catalog   *catalog.Catalog
	cluster   *workload.Cluster
	storage   *storage.Storage
	plan      *plan.Planner
	agenda    *agenda
	table     *table
	gate      *gate
	specs     *specs
	admission *admission
	standbys  *standbys

	held    map[crdt.UID]bool // workloads to ask about once another node has been heard
	permits step.Alarms       // and those to ask about when a permit ends
}

// judge marks the runs that belong here now, of the workloads of which that may
// have changed.
func (wt *wants) judge() {
	due := wt.agenda.rejudge
	wt.agenda.rejudge = map[crdt.UID]bool{}
	if wt.agenda.rejudgeAll {
		wt.agenda.rejudgeAll = false
		maps.Copy(due, wt.judged())
	}
	for uid := range due { // a run is of one workload: their order does not matter
		wt.wantWorkload(uid)
	}
}

// judged lists the workloads that have slots or runs here.
func (wt *wants) judged() map[crdt.UID]bool {
	all := map[crdt.UID]bool{}
	for uid := range wt.catalog.WorkloadsHere() {
		all[uid] = true
	}
	for uid := range wt.table.of {
		all[uid] = true
	}
	for uid := range wt.standbys.wanted {
		all[uid] = true
	}
	return all
}

// wantWorkload asks the gate about every run that a workload has here, or may get.
func (wt *wants) wantWorkload(uid crdt.UID) {
	wt.standbys.want(uid, wt.standbysOf(wt.catalog.Workload(uid)))
	var before []*record
	for _, r := range wt.table.of[uid] {
		if r.wanted {
			before = append(before, r)
		}
		r.wanted, r.ours, r.kept = false, false, false
	}
	if w := wt.catalog.Workload(uid); w != nil && wt.gate.open(w) {
		for index := range wt.catalog.Here(uid) {
			s := wt.catalog.Slots(uid)[index]
			if wt.wantRevision(w, s, s.Run.Revision); s.Run.Prev != "" {
				wt.wantRevision(w, s, s.Run.Prev)
			}
		}
		for _, r := range wt.table.of[uid] {
			r.wanted = r.ours || wt.permit(w, r.slot.ID, r.id, r.revision, r.slot.Run.Nonce).granted()
		}
		if !w.Stops {
			wt.keepEnded(w)
		}
	}
	for _, r := range wt.table.of[uid] {
		wt.agenda.dirty[r.id] = true
	}
	for _, r := range before {
		if !r.wanted {
			r.retryAt = 0 // it waited to start; nothing waits to stop
			wt.admission.letGo(r)
		}
	}
}

// wantRevision adds the run of a slot at a revision if it is assigned to this node.
func (wt *wants) wantRevision(w *state.Workload, s state.Slot, revision string) {
	id := s.RunID(revision, wt.env.Node)
	if revision == "" || !wt.permit(w, s.ID, id, revision, s.Run.Nonce).assigned {
		return
	}
	r := wt.table.runs[id]
	template, generation := wt.cluster.PodTemplate(w, &s, revision, id)
	if template == nil { // on its way: the workload's newer one was here first
		if r != nil && r.slot.ID == s.ID { // not an orphan that is being stopped
			r.ours = true
		}
		return
	}
	found := r == nil
	if found {
		r = &record{id: id}
		wt.admission.turnOut(r)
	}
	if r.created == "" { // it is new, or came before this node knew any time
		r.created = wt.table.createdAt(id)
	}
	if !found && (r.slot.ID != s.ID || len(template.Spec.ReadinessGates) > 0) { // it has changed hands, or a gate may have opened
		wt.env.Journal.Note(step.ReportChanged)
	}
	wt.table.put(r, s)
	r.workload, r.revision, r.ours = w, revision, true
	if wt.edit(r, template, generation); found {
		r.stale = podspec.Shows(wt.specs.madeFrom(r), "", "") || podspec.ShowsMarks(template)
	}
}

// permit asks the gate about one run, and remembers when to ask again.
func (wt *wants) permit(w *state.Workload, slot state.SlotID, id state.RunID, revision string, nonce uint64) permit {
	c := candidate{workload: w, slot: slot, id: id, revision: revision, nonce: nonce, template: wt.catalog.Template(w.UID, revision), record: wt.table.runs[id], pod: wt.table.seen[id]}
	if c.template == nil && c.record != nil {
		c.template = c.record.template
	}
	if workload.TraitsOf(w).Exclusive {
		c.begun = wt.table.begun(new(wt.catalog.Slot(w, slot.Index)))
	}
	p := wt.gate.ask(&c)
	if wt.permits.Set(w.UID, p.until); p.awaitsPeers {
		wt.held[w.UID] = true
	}
	return p
}

// releaseHeld has the gate asked again about the workloads that wait for word of other nodes.
func (wt *wants) releaseHeld() {
	for uid := range wt.held {
		wt.agenda.rejudge[uid], wt.agenda.pending = true, true
	}
	clear(wt.held)
}

// volumeChanged asks the gate again about the pods that have a volume that a user wrote: they may have to end.
func (wt *wants) volumeChanged(volume state.Key) {
	_, _, name := volume.Split()
	for id, r := range wt.table.runs {
		if runtime.InUse(name, []runtime.Status{wt.table.seen[id]}) {
			wt.workloadChanged(r.slot.ID.Workload, true)
		}
	}
}

// mountsChanged asks the gate again about the pods that have volumes. One whose claim is deleted hears of its image in no other way.
func (wt *wants) mountsChanged() {
	for id, r := range wt.table.runs {
		if len(wt.table.seen[id].Claims) > 0 {
			wt.workloadChanged(r.slot.ID.Workload, true)
		}
	}
}

// workloadChanged has a workload looked at if it has something here, or a stranger may be its pod.
func (wt *wants) workloadChanged(uid crdt.UID, rejudge bool) {
	here := len(wt.catalog.Here(uid))+len(wt.table.of[uid])+len(wt.standbys.wanted[uid]) > 0
	if wt.agenda.pending = wt.agenda.pending || here || len(wt.table.strangers) > 0; here && rejudge {
		wt.agenda.rejudge[uid] = true
	}
}

// keptMax bounds the ended pods of one Job that a node keeps for their logs.
const keptMax = 32

// keepEnded keeps the pods of ended runs that are here, the newest of each Job, for
// who wants to see their logs. They take no room.
func (wt *wants) keepEnded(w *state.Workload) {
	if w.Job == nil {
		return
	}
	left := keptMax
	for _, a := range slices.Backward(w.Job.Attempts) {
		if a.Node != wt.env.Node || a.Deleted || wt.table.seen[a.Run].ID == "" || left == 0 {
			continue
		}
		if wt.storage.Vacates(storage.Mounts{Uses: w.Claims(w.Template, a.Index), Has: wt.table.seen[a.Run].Claims}) {
			continue
		}
		left--
		r := wt.table.runs[a.Run]
		if r == nil {
			r = &record{id: a.Run}
			wt.admission.turnOut(r)
			slot := state.Slot{ID: state.SlotID{Workload: w.UID, Index: a.Index}, Namespace: w.Namespace, Owner: w.Key, Run: state.Run{Revision: w.Revision, Nonce: a.Nonce}}
			wt.table.put(r, slot)
			r.revision = w.Revision
		}
		if !r.stopped && r.slot.ID.Workload == w.UID {
			r.workload, r.wanted, r.kept = w, true, true
			r.template, r.generation = wt.cluster.PodTemplate(w, &r.slot, w.Revision, r.id)
		}
	}
}

// standbysOf lists what this node is to keep ready of a workload, which may be nil.
func (wt *wants) standbysOf(w *state.Workload) map[state.RunID]*record {
	if w == nil || !w.WarmStandby || !wt.gate.open(w) || wt.gate.drained() {
		return nil
	}
	all := map[state.RunID]*record{}
	for index := range wt.catalog.Here(w.UID) {
		s := wt.catalog.Slots(w.UID)[index]
		id := s.RunID(s.Run.Revision, wt.env.Node)
		if template, _ := wt.cluster.PodTemplate(w, &s, s.Run.Revision, id); template != nil && s.Home.Node != wt.env.Node && wt.plan.Wants(w, index) {
			all[id] = &record{id: id, slot: s, workload: w, revision: s.Run.Revision, template: template}
		}
	}
	return all
}

// edit gives a run the template that it has now.
func (wt *wants) edit(r *record, t *corev1.PodTemplateSpec, generation int64) {
	before := r.template
	if r.template = t; generation != r.generation {
		r.generation = generation
		wt.env.Journal.Note(step.ReportChanged)
	}
	if before == nil {
		r.size.doubt, r.began = generation > 1, wt.env.Now
	}
	if before == nil || before == t {
		return
	}
	if r.stale = r.stale || podspec.ShowsMarks(t); r.reason == configError || !sameImages(before, t) {
		r.retryAt = 0
	}
	if _, here := wt.table.seen[r.id]; (here || r.busy) && r.size.has == nil && !slices.Equal(state.Sizes(&before.Spec), state.Sizes(&t.Spec)) {
		r.size.has = before
	}
	was := state.Containers(&before.Spec)
	for at, c := range state.Containers(&t.Spec) {
		if at < len(was) && was[at].Name == c.Name && was[at].Image != c.Image {
			wt.table.pod(r).Replace(c.Name, "has another image now")
		}
	}
}

func sameImages(a, b *corev1.PodTemplateSpec) bool {
	return slices.EqualFunc(state.Containers(&a.Spec), state.Containers(&b.Spec), func(a, b corev1.Container) bool { return a.Image == b.Image })
}
