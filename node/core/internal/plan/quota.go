package plan

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/node/internal/lib/quota"
	"holon/scheduler"
)

// A slot uses quota from when it gets a home until it is deleted, at the size of its revision. So a quota stops nothing that runs, and
// no failover. It holds back a first home, and a step of a rollout that asks for more. The API has judged a bare Pod already.

// ledger is the use of the quotas of one namespace, which is counted when it is first needed.
type ledger struct {
	pl        *Planner
	namespace string
	quotas    map[string]*corev1.ResourceQuotaSpec
	used      map[string]corev1.ResourceList // by quota
	why       string                         // of the first refusal; nothing is granted after it
}

func (pl *Planner) ledgerOf(w *state.Workload) *ledger {
	l := &ledger{pl: pl, namespace: w.Namespace}
	if !w.Bare() {
		l.quotas = pl.catalog.Quotas(w.Namespace)
	}
	return l
}

func (l *ledger) strict() bool {
	return len(l.quotas) > 0 && l.pl.catalog.Follows(defaults.StrictQuotas)
}

// podOf is what a slot runs.
func (l *ledger) podOf(w *state.Workload, s *state.Slot) *corev1.PodSpec {
	return &cmp.Or(l.pl.catalog.Template(w.UID, s.Run.Revision), w.Template).Spec
}

func (l *ledger) count() {
	l.used = map[string]corev1.ResourceList{}
	for name := range l.quotas {
		l.used[name] = corev1.ResourceList{}
	}
	add := func(pod *corev1.PodSpec, use corev1.ResourceList, times int) {
		for name, q := range l.quotas {
			if quota.Covers(q, pod) {
				quota.Add(l.used[name], use, times)
			}
		}
	}
	for _, w := range l.pl.catalog.Workloads() {
		if w.Namespace != l.namespace {
			continue
		}
		for pod, times := range l.podsOf(w) {
			add(pod, quota.OfPod(pod), times)
		}
		if w.Key.Resource() == state.Jobs {
			add(nil, quota.OfObject(state.Jobs), 1)
		}
	}
	for key := range l.pl.storage.Claims() {
		if _, namespace, _ := key.Split(); namespace == l.namespace {
			add(nil, useOfClaim(l.pl.storage.Locate(key).Claim.Object), 1)
		}
	}
}

// podsOf counts the slots of a workload that use quota, by what they run.
func (l *ledger) podsOf(w *state.Workload) map[*corev1.PodSpec]int {
	switch {
	case w.Stops, w.Job != nil && w.Job.State != state.JobOpen:
		return nil
	case w.Bare():
		return map[*corev1.PodSpec]int{&w.Template.Spec: step.Count(!l.pl.statuses.Finished(state.SlotID{Workload: w.UID}))}
	}
	pods, ended := map[*corev1.PodSpec]int{}, attempted(w)
	for index, s := range l.pl.catalog.Slots(w.UID) {
		pods[l.podOf(w, &s)] += step.Count(s.Home != state.Home{} && !ended[index])
	}
	return pods
}

// attempted has the slots of a Job of which a run has ended, with true for those that will not run again.
func attempted(w *state.Workload) map[state.SlotIndex]bool {
	if w.Job == nil {
		return nil
	}
	over := map[state.SlotIndex]bool{}
	for i := range w.Job.Attempts {
		a := &w.Job.Attempts[i]
		over[a.Index] = over[a.Index] || a.OK || slices.Contains(w.Job.FailedIndexes, a.Index)
	}
	return over
}

func useOfClaim(value map[string]any) corev1.ResourceList {
	var claim corev1.PersistentVolumeClaim
	_ = state.Convert(value, &claim) // one that cannot be read still counts as one
	return quota.OfClaim(&claim)
}

// take books a pod in place of was, which may be nil, together with new claims. It reports whether all quotas allow that.
func (l *ledger) take(pod, was *corev1.PodSpec, claims corev1.ResourceList) bool {
	if l.used == nil {
		l.count()
	}
	more := map[string]corev1.ResourceList{}
	for _, name := range step.SortedKeys(l.quotas) {
		q := l.quotas[name]
		more[name] = corev1.ResourceList{}
		if quota.Covers(q, pod) {
			quota.Add(more[name], quota.OfPod(pod), 1)
			l.why = cmp.Or(l.why, quota.Unstated(name, q.Hard, pod))
		}
		if was != nil && quota.Covers(q, was) {
			quota.Add(more[name], quota.OfPod(was), -1)
		}
		if quota.Covers(q, nil) {
			quota.Add(more[name], claims, 1)
		}
		l.why = cmp.Or(l.why, quota.Exceeded(name, q.Hard, l.used[name], more[name]))
	}
	for name := range more {
		quota.Add(l.used[name], more[name], step.Count(l.why == ""))
	}
	return l.why == ""
}

// fullForJob names the first quota that has no room for another Job, and says why. Both are empty if all have room.
func (l *ledger) fullForJob() (name, why string) {
	l.count()
	for _, name := range step.SortedKeys(l.quotas) {
		q := l.quotas[name]
		if why := quota.Exceeded(name, q.Hard, l.used[name], quota.OfObject(state.Jobs)); why != "" && quota.Covers(q, nil) {
			return name, why
		}
	}
	return "", ""
}

// missingClaims is what the claims use that a slot of a StatefulSet has yet to get.
func (l *ledger) missingClaims(w *state.Workload, index state.SlotIndex) corev1.ResourceList {
	use := corev1.ResourceList{}
	for t := range w.ClaimTemplates {
		if template := &w.ClaimTemplates[t]; l.strict() && l.pl.storage.Locate(w.ClaimKey(template, index)).Claim == nil {
			quota.Add(use, useOfClaim(template.Value()), 1)
		}
	}
	return use
}

// admit splits the wanted slots of a workload into those that may have a pod, and the reasons of the others.
func (l *ledger) admit(w *state.Workload, slots []state.Slot) (allowed []state.Slot, held []scheduler.Reason) {
	if len(l.quotas) == 0 {
		return slots, nil
	}
	for _, s := range slots {
		if s.Home != (state.Home{}) || l.why == "" && l.take(l.firstPod(w, s.ID.Index), nil, l.missingClaims(w, s.ID.Index)) {
			allowed = append(allowed, s)
		} else {
			held = append(held, scheduler.Reason{Slot: s.ID, Text: l.why, Pending: true})
		}
	}
	return allowed, held
}

func (l *ledger) firstPod(w *state.Workload, index state.SlotIndex) *corev1.PodSpec {
	return l.podOf(w, &state.Slot{Run: state.Run{Revision: l.pl.FirstRevision(w, index)}})
}

// pace leaves out the steps of a rollout that a quota has no room for. It returns why, if there are some.
func (l *ledger) pace(w *state.Workload, actions []step.Action) (rest []step.Action, why string) {
	if !l.strict() {
		return actions, ""
	}
	var byUID map[crdt.UID]state.Slot
	rest = slices.DeleteFunc(actions, func(a step.Action) bool {
		next, is := a.(workload.SetRun)
		if is && byUID == nil {
			byUID = map[crdt.UID]state.Slot{}
			for _, s := range l.pl.catalog.Slots(w.UID) {
				byUID[s.UID] = s
			}
		}
		s := byUID[next.Slot]
		if !is || s.Run.Revision == next.Run.Revision {
			return false
		}
		l.why = "" // a step that asks for no more goes ahead, even if new slots wait
		fits := l.take(l.podOf(w, &state.Slot{Run: next.Run}), l.podOf(w, &s), nil)
		why = cmp.Or(why, l.why)
		return !fits
	})
	return rest, why
}

// retire deletes the slots that are no longer wanted, once their pods are gone. With a home they would start again unasked when the
// workload grows. waits says that some cannot go yet.
func (l *ledger) retire(view *scheduler.View, w *state.Workload) (actions []step.Action, waits bool) {
	if len(l.quotas) == 0 || w.Stops || w.Deleting || w.Job != nil && w.Job.State != state.JobOpen {
		return nil, false
	}
	pl, tried := l.pl, attempted(w)
	slots := pl.catalog.Slots(w.UID)
	for _, index := range slices.Sorted(maps.Keys(slots)) {
		s := slots[index]
		if _, shown := tried[index]; shown || workload.Of(w).Wants(pl.cluster, view, w, index) {
			continue
		}
		// A pod that must not run twice may run on where nobody sees it, and only its slot remembers that.
		unseen := workload.TraitsOf(w).Exclusive && pl.roster.Belongs(s.Home.Node) && !pl.statuses.Believed(s.Home.Node)
		if unseen || slices.ContainsFunc(pl.statuses.SlotRuns(s.ID), func(r roster.Run) bool { return pl.statuses.Believed(r.Node) }) {
			waits = true
		} else {
			actions = append(actions, gc.Bury{Key: state.SlotKey(w.Namespace, s.ID)})
		}
	}
	return actions, waits
}

// Affords reports whether the quotas let a slot change to the workload's present template.
func (pl *Planner) Affords(w *state.Workload, s *state.Slot) bool {
	l := pl.ledgerOf(w)
	return !l.strict() || l.take(&w.Template.Spec, l.podOf(w, s), nil)
}

// OverQuota says why some slots of a workload have no pod, or not the newest; empty if no quota is in the way.
func (pl *Planner) OverQuota(uid crdt.UID) string { return pl.overQuota[uid] }
