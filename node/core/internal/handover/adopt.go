package handover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// planAdoptions fills slots that were never placed with pods that have no owner. A Deployment takes those of ReplicaSets,
// as in Kubernetes, and only when it is new. A Job takes none, since its selector is its own UID.
func (b Broker) planAdoptions(w *state.Workload, slots []state.Slot) (actions []step.Action) {
	var free []state.SlotIndex
	for i := range slots {
		if _, stored := b.Catalog.Slots(w.UID)[slots[i].ID.Index]; !stored {
			free = append(free, slots[i].ID.Index)
		}
	}
	sets := w.Key.Resource() == state.Deployments
	if len(free) == 0 || w.Job != nil || sets && len(free) < len(slots) {
		return nil
	}
	selector := w.Selector()
	for _, uid := range step.SortedUIDs(b.Catalog.Loose(w.Namespace)) {
		from := b.Catalog.Workload(uid)
		if len(free) == 0 || from.Bare() == sets || !b.adoptable(from, selector) {
			continue
		}
		before := len(actions)
		for _, s := range workload.Of(from).Slots(b.Cluster, nil, from) {
			p, has := b.serving(from, &s)
			if at := slices.IndexFunc(free, func(index state.SlotIndex) bool { return has && b.fits(&p, w, index) }); at >= 0 {
				actions, free = append(actions, adopt{b, p, w, free[at]}), slices.Delete(free, at, at+1)
			}
		}
		if len(actions) > before {
			actions = append(actions, gc.Bury{Key: from.Key})
		}
	}
	return actions
}

// adoptable leaves alone whatever would lose something with its stored object: owners, finalizers, dependants or a lease.
func (b Broker) adoptable(from *state.Workload, selector labels.Selector) bool {
	meta := metaOf(from)
	return selector.Matches(labels.Set(meta.Labels)) && len(meta.OwnerReferences)+len(meta.Finalizers) == 0 && !b.Collector.Owns(from.Key) &&
		!from.Deleting && !from.Stops && from.Term == 0 && from.Awaits == 0 && from.Template.Spec.ActiveDeadlineSeconds == nil &&
		cmp.Or(from.Template.Spec.RestartPolicy, corev1.RestartPolicyAlways) == corev1.RestartPolicyAlways
}

func metaOf(w *state.Workload) (meta metav1.ObjectMeta) {
	_ = state.Convert(w.Object["metadata"], &meta) // it has been decoded once, with the workload
	return meta
}

// fits reports whether a pod can be that of one slot.
func (b Broker) fits(p *pod, w *state.Workload, index state.SlotIndex) bool {
	switch {
	case b.Catalog.Template(p.of.UID, p.revision) == nil:
		return false
	case w.Set():
		return p.of.Name == state.SetPodName(w.Name, index)
	case w.Daemon():
		return state.DaemonIndex(p.node) == index
	}
	return true
}

// adopt gives a pod to a slot. What it was made from becomes a revision, so a rollout replaces it only if that differs.
type adopt struct {
	Broker
	pod   pod
	to    *state.Workload
	index state.SlotIndex
}

func (a adopt) String() string {
	return fmt.Sprintf("adopt %s into %s/%d", a.pod.run, a.to.Key, a.index)
}

func (a adopt) Apply(env *step.Env) error {
	p, face, r := &a.pod, a.face(&a.pod), a.revision()
	if _, stored := a.Catalog.Revisions(a.to.UID)[r.Hash]; !stored {
		if err := workload.StoreRevision(env, a.to, &r); err != nil {
			return err
		}
	}
	env.Info(a.to.Key, "Adopted", "adopted the pod %s as slot %d", face.Name, a.index)
	if err := a.give(p, a.to, a.index, r.Hash); err != nil || !p.of.Bare() {
		return err
	}
	was, is := &corev1.Pod{ObjectMeta: r.Template.ObjectMeta}, &corev1.Pod{ObjectMeta: *face.Template.ObjectMeta.DeepCopy()}
	delete(is.Labels, state.RevisionLabel) // which the workload sets
	_, values := state.Amend(was, is)
	return amend(env, a.to.Namespace, face.UID, values)
}

func (a adopt) revision() state.Revision {
	from := a.pod.of
	if from.Bare() && state.ReleasedRevision(from, a.Env.Records.Record(from.Key).Live()) == a.to.Revision {
		return state.Revision{Hash: a.to.Revision, Template: a.to.Template, Number: 1, Written: a.to.Admission.Written}
	}
	r := state.Revision{Template: a.Catalog.Template(from.UID, a.pod.revision).DeepCopy()}
	maps.DeleteFunc(r.Template.Labels, func(key, _ string) bool {
		return key == state.RevisionLabel || !from.Bare() && key == state.TemplateHashLabel
	})
	r.Template.Spec.EphemeralContainers = nil
	if r.Hash = state.RevisionHash(r.Template); !from.Bare() {
		r.Number, _ = strconv.ParseInt(metaOf(from).Annotations[state.RevisionAnnotation], 10, 63) // 0 if it has none; with room to count on
		if a.pod.revision == from.Revision {
			r.Adopted = from.Name
		}
	}
	return r
}
