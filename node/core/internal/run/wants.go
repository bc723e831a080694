package run

import (
	"maps"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/core/podspec"
)

// wantRuns marks the runs that belong here now, of the workloads of which that may
// have changed.
func (rn *Runner) wantRuns() {
	due := rn.rejudge
	rn.rejudge = map[crdt.UID]bool{}
	if rn.rejudgeAll {
		rn.rejudgeAll = false
		maps.Copy(due, rn.judged())
	}
	for uid := range due { // a run is of one workload: their order does not matter
		rn.wantWorkload(uid)
	}
}

// judged lists the workloads that have slots or runs here.
func (rn *Runner) judged() map[crdt.UID]bool {
	all := map[crdt.UID]bool{}
	for uid := range rn.catalog.WorkloadsHere() {
		all[uid] = true
	}
	for uid := range rn.of {
		all[uid] = true
	}
	for uid := range rn.standbys.wanted {
		all[uid] = true
	}
	return all
}

// wantWorkload asks the gate about every run that a workload has here, or may get.
func (rn *Runner) wantWorkload(uid crdt.UID) {
	rn.standbys.want(uid, rn.standbysOf(rn.catalog.Workload(uid)))
	var before []*record
	for _, r := range rn.of[uid] {
		if r.wanted {
			before = append(before, r)
		}
		r.wanted, r.ours, r.kept = false, false, false
	}
	if w := rn.catalog.Workload(uid); w != nil && rn.gate.open(w) {
		for index := range rn.catalog.Here(uid) {
			s := rn.catalog.Slots(uid)[index]
			if rn.wantRevision(w, s, s.Run.Revision); s.Run.Prev != "" {
				rn.wantRevision(w, s, s.Run.Prev)
			}
		}
		for _, r := range rn.of[uid] {
			r.wanted = r.ours || rn.permit(w, r.slot.ID, r.id, r.revision, r.slot.Run.Nonce).granted()
		}
		if !w.Stops {
			rn.keepEnded(w)
		}
	}
	for _, r := range rn.of[uid] {
		rn.dirty[r.id] = true
	}
	for _, r := range before {
		if !r.wanted {
			r.retryAt = 0 // it waited to start; nothing waits to stop
			rn.letGo(r)
		}
	}
}

// wantRevision adds the run of a slot at a revision if it is assigned to this node.
func (rn *Runner) wantRevision(w *state.Workload, s state.Slot, revision string) {
	id := s.RunID(revision, rn.env.Node)
	if revision == "" || !rn.permit(w, s.ID, id, revision, s.Run.Nonce).assigned {
		return
	}
	r := rn.runs[id]
	template, generation := rn.cluster.PodTemplate(w, &s, revision, id)
	if template == nil { // on its way: the workload's newer one was here first
		if r != nil && r.slot.ID == s.ID { // not an orphan that is being stopped
			r.ours = true
		}
		return
	}
	found := r == nil
	if found {
		r = &record{id: id}
	}
	if r.created == "" { // it is new, or came before this node knew any time
		r.created = rn.createdAt(id)
	}
	if !found && r.slot.ID != s.ID { // it has changed hands
		rn.env.Journal.Note(step.ReportChanged)
	}
	rn.put(r, s)
	r.workload, r.revision, r.ours = w, revision, true
	if rn.edit(r, template, generation); found {
		r.stale = podspec.Shows(rn.madeFrom(r), "", "") || podspec.ShowsMarks(template)
	}
}

// permit asks the gate about one run, and remembers when to ask again.
func (rn *Runner) permit(w *state.Workload, slot state.SlotID, id state.RunID, revision string, nonce uint64) permit {
	c := candidate{workload: w, slot: slot, id: id, revision: revision, nonce: nonce, template: rn.catalog.Template(w.UID, revision), record: rn.runs[id], pod: rn.seen[id]}
	if c.template == nil && c.record != nil {
		c.template = c.record.template
	}
	if workload.TraitsOf(w).Exclusive {
		c.begun = rn.begun(new(rn.catalog.Slot(w, slot.Index)))
	}
	p := rn.gate.ask(&c)
	if rn.permits.Set(w.UID, p.until); p.awaitsPeers {
		rn.held[w.UID] = true
	}
	return p
}

// begun reports whether the present run of a slot is here already, or may be, as it was
// ordered and nothing has been seen since.
func (rn *Runner) begun(s *state.Slot) bool {
	id := s.RunID(s.Run.Revision, rn.env.Node)
	r := rn.runs[id]
	return rn.seen[id].ID != "" || r != nil && r.ensured != 0 && !r.stopped
}

// createdAt is when a run came to be here: what its pod was made with, if there is one.
func (rn *Runner) createdAt(id state.RunID) string {
	if pod := rn.seen[id]; pod.ID != "" {
		return pod.CreatedAt
	}
	return rn.env.Timestamp()
}

// releaseHeld has the gate asked again about the workloads that wait for word of other nodes.
func (rn *Runner) releaseHeld() {
	for uid := range rn.held {
		rn.rejudge[uid], rn.pending = true, true
	}
	clear(rn.held)
}
