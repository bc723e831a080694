package catalog

import (
	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Revision is a stored pod template.
type Revision struct {
	state.Revision
	Key   state.Key
	UID   crdt.UID
	Born  crdt.Stamp
	owner state.Key
	birth crdt.Dot // of the workload
}

// Revisions are the stored templates of a workload, by hash.
func (c *Catalog) Revisions(uid crdt.UID) map[string]Revision { return c.revisions[uid] }

func (c *Catalog) readRevision(key state.Key, rec *crdt.Record) error {
	_, _, name := key.Split()
	uid, hash, err := state.ParseRevisionName(name)
	if err != nil {
		return err
	}
	r := Revision{Key: key, Revision: state.Revision{Hash: hash}}
	c.env.Journal.NoteWorkload(step.WorkloadChanged, uid)
	live := rec.Live()
	if live == nil {
		step.DeleteIn(c.revisions, uid, hash)
		return nil
	}
	r.UID, r.Born = live.UID, live.Birth.Stamp
	err = state.DecodeRegisters(key, live, map[string]any{
		state.RevisionTemplate: &r.Template, state.RevisionNumber: &r.Number, state.RevisionCreated: &r.Created,
		state.RevisionCause: &r.Cause, state.RevisionSet: &r.Adopted, state.RevisionOwner: &r.owner, state.RevisionOwnerBirth: &r.birth,
		state.RevisionWritten: &r.Written,
	})
	if err != nil {
		return err
	}
	if r.Template == nil {
		return nil // its register has not arrived
	}
	step.SetIn(c.revisions, uid, hash, r)
	return nil
}

// Template is the pod template of a workload at a revision; nil if it has not
// arrived here. A bare Pod has one at a time, whatever its slot began with: it has
// no rollout.
func (c *Catalog) Template(uid crdt.UID, hash string) *corev1.PodTemplateSpec {
	if w := c.workloads[uid]; w != nil && (w.Revision == hash || w.OneTemplate()) {
		return w.Template
	}
	if r, ok := c.revisions[uid][hash]; ok {
		return r.Template
	}
	return nil
}
