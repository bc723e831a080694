package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
)

// Revise stores the present template, unless its rollout waits to be resumed. One that was
// there before, as after an undo, gets the greatest number again. kubectl writes what the
// user says of it a moment later.
func (c *Cluster) Revise(w *state.Workload) []step.Action {
	if w.OneTemplate() {
		return nil
	}
	r, number := c.Catalog.Revisions(w.UID)[w.Revision], int64(1)
	for _, other := range c.Catalog.Revisions(w.UID) {
		if other.Hash != w.Revision {
			number = max(number, other.Number+1)
		}
	}
	update := updateRevision{key: r.Key, uid: r.UID}
	switch {
	case r.Template == nil && w.Paused:
		return nil
	case r.Template == nil:
		return []step.Action{storeRevision{w, number}}
	case r.Number < number && !w.Paused:
		update.number = number
	}
	if r.Cause != w.Cause {
		update.cause = w.Cause
	}
	if update.number == 0 && update.cause == "" {
		return nil
	}
	return []step.Action{update}
}

// storeRevision stores the present template under its hash, so that any node can
// run it after the workload has moved on. Both sides of a partition may do so:
// the contents are equal.
type storeRevision struct {
	workload *state.Workload
	number   int64
}

func revisionKey(w *state.Workload, hash string) state.Key {
	return state.MakeKey(state.Revisions, w.Namespace, w.UID.String()+"-"+hash)
}

func (a storeRevision) String() string {
	return "store " + string(revisionKey(a.workload, a.workload.Revision))
}

func (a storeRevision) Apply(env *step.Env) error {
	w := a.workload
	r := &state.Revision{Hash: w.Revision, Template: w.Template, Number: a.number}
	if !w.Admission.Pending && w.Admission.Of != w.Revision {
		r.Written = w.Admission.Written
	}
	return StoreRevision(env, w, r)
}

// StoreRevision stores a template of a workload.
func StoreRevision(env *step.Env, w *state.Workload, r *state.Revision) error {
	values := map[string][]byte{
		state.RevisionTemplate:   state.EncodeRegister(r.Template),
		state.RevisionNumber:     state.EncodeRegister(r.Number),
		state.RevisionCreated:    state.EncodeRegister(env.Timestamp()),
		state.RevisionOwner:      state.EncodeRegister(w.Key),
		state.RevisionOwnerBirth: state.EncodeRegister(w.Birth),
	}
	if r.Written != nil {
		values[state.RevisionWritten] = state.EncodeRegister(r.Written)
	}
	if r.Adopted != "" {
		values[state.RevisionSet] = state.EncodeRegister(r.Adopted)
	}
	return env.Create(revisionKey(w, r.Hash), "revision", values)
}

// updateRevision writes the fields that are not zero.
type updateRevision struct {
	key    state.Key
	uid    crdt.UID
	number int64
	cause  string
}

func (a updateRevision) String() string {
	return fmt.Sprintf("%s is number %d, %q", a.key, a.number, a.cause)
}

func (a updateRevision) Apply(env *step.Env) error {
	values := map[string][]byte{}
	if a.number != 0 {
		values[state.RevisionNumber] = state.EncodeRegister(a.number)
	}
	if a.cause != "" {
		values[state.RevisionCause] = state.EncodeRegister(a.cause)
	}
	return env.Set(a.key, a.uid, values)
}

// pausedRevision is what slots run that are made while the rollout is paused: what most
// of them run, or else the newest template of former days; "": there was none yet.
func (c *Cluster) pausedRevision(w *state.Workload) string {
	use := map[string]int{}
	for _, s := range c.Catalog.Slots(w.UID) {
		use[s.Run.Revision]++
	}
	var best *catalog.Revision
	for _, hash := range slices.Sorted(maps.Keys(c.Catalog.Revisions(w.UID))) {
		r := c.Catalog.Revisions(w.UID)[hash]
		if best == nil || cmp.Or(cmp.Compare(use[hash], use[best.Hash]), cmp.Compare(r.Number, best.Number)) > 0 {
			best = &r
		}
	}
	if best == nil {
		return ""
	}
	return best.Hash
}

// forgetRevisions drops the oldest templates that no slot uses. Whoever is out of
// reach may be giving one to a slot meanwhile (seed 55 of the histories).
func (c *Cluster) forgetRevisions(w *state.Workload) []step.Action {
	all := c.Catalog.Revisions(w.UID)
	if len(all) <= w.Kept || !c.Roster.AllLive() {
		return nil
	}
	used := map[string]bool{w.Revision: true}
	for _, s := range c.Catalog.Slots(w.UID) {
		used[s.Run.Revision], used[s.Run.Prev] = true, true
	}
	var idle []catalog.Revision
	for _, r := range all {
		if !used[r.Hash] {
			idle = append(idle, r)
		}
	}
	slices.SortFunc(idle, func(a, b catalog.Revision) int {
		return cmp.Or(cmp.Compare(b.Number, a.Number), b.Born.Compare(a.Born))
	})
	var actions []step.Action
	for _, r := range idle[min(len(idle), w.Kept):] {
		actions = append(actions, gc.Bury{Key: r.Key})
	}
	return actions
}

// showRevisions shows the templates of a workload as ControllerRevisions.
func (c *Cluster) showRevisions(w *state.Workload, d Display) {
	type inputs struct {
		revision state.Revision
		born     crdt.Stamp
		owner    crdt.UID
	}
	revisions := c.Catalog.Revisions(w.UID)
	for _, hash := range step.SortedKeys(revisions) {
		r, key := revisions[hash], state.MakeKey(state.ControllerRevisions, w.Namespace, state.RevisionName(w, hash))
		if !d.Outdated(key, inputs{r.Revision, r.Born, w.ObjectUID}) {
			continue
		}
		if face, err := state.ControllerRevisionFace(w, new(r.Revision)); err != nil {
			c.Env.Warn(w.Key, "InvalidTemplate", "%v", err)
		} else {
			d.Publish(key, face, 0)
		}
	}
}
