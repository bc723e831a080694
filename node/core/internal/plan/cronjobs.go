package plan

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/internal/lib/quota"
)

// heldAgain is how soon a CronJob that a quota holds back is planned again, which keeps its trouble in the node's status.
const heldAgain = 30 * time.Second

// computeCron leaves out a Job for which a quota has no room. Its time stays due, so it starts late once there is room, as in Kubernetes.
func (pl *Planner) computeCron(j *state.CronJob) (r result) {
	r.actions, r.placed.Again = pl.cluster.PlanCron(j)
	quotas := pl.catalog.Quotas(j.Namespace)
	if len(quotas) == 0 || !pl.catalog.Adopted(defaults.StrictQuotas) || !slices.ContainsFunc(r.actions, workload.AddsJob) {
		return r
	}
	one, used := quota.OfObject(state.Jobs), corev1.ResourceList{}
	for _, w := range pl.catalog.Workloads() {
		if w.Namespace == j.Namespace && w.Key.Resource() == state.Jobs {
			quota.Add(used, one, 1)
		}
	}
	for _, name := range step.SortedKeys(quotas) {
		if why := quota.Exceeded(name, quotas[name].Hard, used, one); why != "" && quota.Covers(quotas[name], nil) {
			r.actions = slices.DeleteFunc(r.actions, workload.AddsJob)
			r.overQuota, r.fullQuota = why, state.MakeKey(state.Quotas, j.Namespace, name)
			r.placed.Again = step.Sooner(r.placed.Again, pl.env.Now+heldAgain)
			break
		}
	}
	return r
}

// sayHeld tells that a CronJob waits for room, since it has no conditions that could. The trouble is about the quota, so that
// a namespace with many CronJobs does not crowd out the node's other troubles.
func (pl *Planner) sayHeld(j *state.CronJob, r *result) {
	if r.overQuota != pl.overQuota[j.UID] {
		pl.env.Warn(j.Key, "FailedCreate", "cannot create the job that is due: %s", r.overQuota)
	}
	_, _, name := j.Key.Split()
	pl.env.Failing(r.fullQuota, "FailedCreate", heldAgain, "CronJob "+name+" waits: "+r.overQuota)
}
