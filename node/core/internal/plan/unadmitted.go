package plan

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// Unadmitted is a template that this node is to show to the webhooks for Pods, because it is the workload's scheduler.
type Unadmitted struct {
	Key      state.Key
	UID      crdt.UID // of the object
	Of       string   // the hash of Template
	Template *corev1.PodTemplateSpec
}

// unadmitted are those of this node, by the UID under which they are planned.
type unadmitted struct {
	all     map[crdt.UID]Unadmitted
	changed bool
}

// admissionOf finds a workload or a CronJob. Of is empty if there is none, or no webhook has a say.
func (pl *Planner) admissionOf(uid crdt.UID) (u Unadmitted, a state.Admission) {
	if w := pl.catalog.Workload(uid); w != nil && w.Awaits == 0 && !w.Deleting {
		u.Key, u.UID, a = w.Key, w.ObjectUID, w.Admission
	} else if j := pl.catalog.CronJob(uid); j != nil && j.Awaits == 0 && !j.Deleting {
		u.Key, u.UID, a = j.Key, j.ObjectUID, j.Admission
	}
	u.Of, u.Template = a.Of, a.Written
	return u, a
}

// noteAdmission is called whenever a workload is planned. One that is pending is never stable, so that includes each change of the nodes.
func (pl *Planner) noteAdmission(uid crdt.UID) {
	u, a := pl.admissionOf(uid)
	was, listed := pl.unadmitted.all[uid]
	switch mine := a.Pending && slices.Index(scheduler.Order(uid, pl.roster.LiveNodes()), pl.env.Node) == 0; {
	case mine && (was.Of != u.Of || was.UID != u.UID):
		pl.unadmitted.all[uid], pl.unadmitted.changed = u, true
	case !mine && listed:
		delete(pl.unadmitted.all, uid)
		pl.unadmitted.changed = true
	}
}

// TakeUnadmitted lists them all if they have changed since the last call, and is nil otherwise.
func (pl *Planner) TakeUnadmitted() []Unadmitted {
	if !pl.unadmitted.changed {
		return nil
	}
	list := []Unadmitted{}
	for _, uid := range step.SortedUIDs(pl.unadmitted.all) {
		list = append(list, pl.unadmitted.all[uid])
	}
	pl.unadmitted.changed = false
	return list
}

// awaitAdmission is the plan of a workload that has no template to run yet.
func awaitAdmission(w *state.Workload, slots []state.Slot) (r result) {
	why := cmp.Or(w.Admission.Refusal, "waits for the webhooks for Pods to admit its template")
	for _, s := range slots {
		r.placed.Reasons = append(r.placed.Reasons, scheduler.Reason{Slot: s.ID, Text: why, Pending: true})
	}
	return r
}

// Verdict is what admission has said about a template.
type Verdict struct {
	Unadmitted
	Refusal string // empty: it is admitted
	// Admitted is the template that pods get. If it is nil, no webhook is about them any more.
	Admitted *corev1.PodTemplateSpec
	Skipped  []string
}

// refusalMax bounds what is stored of a refusal, whose words are a webhook's.
const refusalMax = 1024

// Admit stores a verdict, unless the workload has moved on.
func (pl *Planner) Admit(v *Verdict) error {
	u, a := pl.admissionOf(pl.catalog.UID(v.Key))
	if !a.Pending || u.UID != v.UID || u.Of != v.Of {
		return nil
	}
	values := map[string][]byte{state.AdmittedPath: nil, state.RefusedPath: nil}
	switch why := fmt.Sprintf("%.*s", refusalMax, v.Refusal); {
	case why != "" && why == a.Refusal:
		return nil
	case why != "":
		pl.env.Warn(v.Key, "FailedCreate", "%s", why)
		values = map[string][]byte{state.RefusedPath: state.EncodeRegister(state.Refused{Of: v.Of, Why: why})}
	case v.Admitted != nil:
		values[state.AdmittedPath] = state.EncodeRegister(state.Admitted{Of: v.Of, Template: v.Admitted, Skipped: v.Skipped})
	}
	return pl.env.Set(v.Key, v.UID, values)
}
