package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/internal/lib/quota"
	"holon/scheduler"
)

// withinQuota splits the wanted slots of a workload into those that may have a pod, and the reasons of the others. Only slots
// that were never placed are held back, so a quota stops nothing that runs. The API has judged a bare Pod already.
func (pl *Planner) withinQuota(view *scheduler.View, w *state.Workload, slots []state.Slot) (allowed []state.Slot, held []scheduler.Reason) {
	quotas, unplaced := pl.catalog.Quotas(w.Namespace), func(s state.Slot) bool { return s.Home == state.Home{} }
	if len(quotas) == 0 || w.Bare() || !slices.ContainsFunc(slots, unplaced) {
		return slots, nil
	}
	pod := &w.Template.Spec
	used, one, why := pl.quotaUse(view, w.Namespace), quota.OfPod(pod), ""
	for _, s := range slots {
		for _, name := range step.SortedKeys(quotas) {
			if q := quotas[name]; unplaced(s) && why == "" && quota.Covers(q, pod) {
				why = cmp.Or(quota.Unstated(name, q.Hard, pod), quota.Exceeded(name, q.Hard, used[name], one))
				quota.Add(used[name], one, 1)
			}
		}
		if why != "" && unplaced(s) {
			held = append(held, scheduler.Reason{Slot: s.ID, Text: why, Pending: true})
		} else {
			allowed = append(allowed, s)
		}
	}
	return allowed, held
}

// quotaUse is what the placed slots and the bare Pods of a namespace use, by quota.
func (pl *Planner) quotaUse(view *scheduler.View, namespace string) map[string]corev1.ResourceList {
	used := map[string]corev1.ResourceList{}
	for name := range pl.catalog.Quotas(namespace) {
		used[name] = corev1.ResourceList{}
	}
	for _, w := range pl.catalog.Workloads() {
		if w.Namespace != namespace {
			continue
		}
		pods := 0
		for _, s := range workload.Of(w).Slots(pl.cluster, view, w) {
			pods += step.Count(s.Home != state.Home{} && !w.Bare() || w.Bare() && !pl.statuses.Finished(s.ID))
		}
		for name, q := range pl.catalog.Quotas(namespace) {
			if quota.Covers(q, &w.Template.Spec) {
				quota.Add(used[name], quota.OfPod(&w.Template.Spec), pods)
			}
		}
	}
	return used
}

// OverQuota says why some slots of a workload have no pod; empty if no quota is in the way.
func (pl *Planner) OverQuota(uid crdt.UID) string { return pl.overQuota[uid] }
