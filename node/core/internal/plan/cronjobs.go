package plan

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// heldAgain is how soon a CronJob that a quota holds back is planned again, which keeps its trouble in the node's status.
const heldAgain = 30 * time.Second

// computeCron leaves out a Job for which a quota has no room. Its time stays due, so it starts late once there is room, as in Kubernetes.
func (pl *Planner) computeCron(j *state.CronJob) (r result) {
	r.actions, r.placed.Again = pl.cluster.PlanCron(j)
	quotas := &ledger{pl: pl, namespace: j.Namespace, quotas: pl.catalog.Quotas(j.Namespace)}
	if !quotas.strict() || !slices.ContainsFunc(r.actions, workload.AddsJob) {
		return r
	}
	if name, why := quotas.fullForJob(); why != "" {
		r.actions = slices.DeleteFunc(r.actions, workload.AddsJob)
		r.overQuota, r.fullQuota = why, state.MakeKey(state.Quotas, j.Namespace, name)
		r.placed.Again = step.Sooner(r.placed.Again, pl.env.Now+heldAgain)
	}
	return r
}

// sayHeld reports a waiting CronJob with an Event and a trouble, because CronJobs have no conditions. The trouble names the quota, so that
// a namespace with many CronJobs does not crowd out the node's other troubles.
func (pl *Planner) sayHeld(j *state.CronJob, r *result) {
	if r.overQuota != pl.overQuota[j.UID] {
		pl.env.Warn(j.Key, "FailedCreate", "cannot create the job that is due: %s", r.overQuota)
	}
	pl.env.Failing(r.fullQuota, "FailedCreate", heldAgain, "CronJob "+j.Name+" waits: "+r.overQuota)
}
