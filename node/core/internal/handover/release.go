package handover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// planReleases finds the pods that clients have taken out of a workload. Those of a StatefulSet stay, since their successors
// would have the same names and volumes.
func (b Broker) planReleases(w *state.Workload, slots []state.Slot) (actions []step.Action) {
	if w.Set() || !b.Catalog.Amended(w.Namespace) {
		return nil
	}
	for i := range slots {
		pods := podsOf(w, &slots[i])
		if at := slices.IndexFunc(pods, b.strayed); at >= 0 {
			actions = append(actions, release{b, pods[at]})
		}
	}
	return actions
}

func (b Broker) amendment(p *pod) *state.Amendment {
	return b.Catalog.Amendment(p.of.Namespace, workload.PodUID(p.of, &p.slot, p.run))
}

func (b Broker) strayed(p pod) bool {
	a := b.amendment(&p)
	if a == nil || len(a.Labels)+len(a.Dropped.Labels)+len(a.Owners) == 0 {
		return false
	}
	face := b.face(&p)
	if face.Template == nil {
		return false
	}
	set := face.LabelSet()
	hashed := p.of.Key.Resource() == state.Deployments
	return a.Controlled() || !p.of.Selector().Matches(set) || hashed && set[state.TemplateHashLabel] != p.revision
}

// release makes a stored Pod of a derived one.
type release struct {
	Broker
	pod pod
}

func (a release) String() string { return fmt.Sprintf("release %s of %s", a.pod.run, a.pod.slot.ID) }

func (a release) Apply(env *step.Env) error {
	p, face := &a.pod, a.face(&a.pod)
	if face.Template == nil {
		return fmt.Errorf("%w: the template of the pod %s has not arrived on this node; try again", step.ErrInvalid, face.Name)
	}
	key := state.MakeKey(state.Pods, p.of.Namespace, face.Name)
	values, err := storedForm(key, face)
	if err != nil {
		return err
	}
	w, err := a.create(key, p, values)
	if err != nil {
		return err
	}
	env.Info(key, "Released", "no longer belongs to %s, and goes on as a Pod of its own", p.of.Key)
	if err := a.give(p, w, 0, w.Revision); err != nil {
		return err
	}
	return amend(env, w.Namespace, face.UID, cleared(env.Records.Record(state.MakeKey(state.PodMeta, w.Namespace, face.UID)).Live()))
}

// storedForm is the registers of the Pod that a face shows, without what it has from its workload and its node.
func storedForm(key state.Key, face *state.PodFace) (map[string][]byte, error) {
	stored, err := face.Pod()
	if err != nil {
		return nil, err
	}
	amendment := valid.Deref(face.Amendment)
	stored.OwnerReferences, stored.DeletionTimestamp, stored.DeletionGracePeriodSeconds = amendment.Owners, nil, nil
	stored.Spec.NodeName, stored.Spec.Priority = face.Template.Spec.NodeName, nil
	maps.DeleteFunc(stored.Annotations, func(key, _ string) bool { return key == "holon.dev/slot" || key == "holon.dev/run" })
	valid.DefaultPod(stored)
	values, err := state.StoredRegisters(key, stored)
	if err != nil {
		return nil, err
	}
	path, value := state.Succeeding(face.UID)
	if values[path] = value; amendment.Spec == nil {
		values[state.PodRevision] = state.EncodeRegister(face.Revision)
	}
	return values, nil
}

// Deleting releases the pods that are to outlive a workload which a client deletes: all if they are orphaned, and else
// those that have another owner.
func (b Broker) Deleting(w *state.Workload, slots []state.Slot, orphan bool) error {
	var pods []pod
	for i := range slots {
		if p, has := b.serving(w, &slots[i]); has && (orphan || len(valid.Deref(b.amendment(&p)).Owners) > 0) {
			pods = append(pods, p)
		}
	}
	switch old := b.Roster.Levels.TooOld(state.PodsLevel); {
	case len(pods) == 0 || !orphan && (len(old) > 0 || w.Term > 0):
		return nil
	case len(old) > 0:
		return fmt.Errorf("%w: the version of holon on %s would stop the pods, which are to be orphaned; update it there first", step.ErrInvalid, strings.Join(old, ", "))
	case w.Term > 0:
		return fmt.Errorf("%w: pods that run at most once cannot be orphaned, since their leases are those of %s", step.ErrInvalid, w.Key)
	}
	if err := b.releaseAll(pods, orphan && w.Key.Resource() == state.Deployments); err != nil || !orphan {
		return err
	}
	return b.Env.Set(w.Key, w.ObjectUID, map[string][]byte{state.OrphanedPath: state.EncodeRegister(true)})
}

func (b Broker) releaseAll(pods []pod, inSets bool) error {
	byRevision := map[string][]pod{}
	for _, p := range pods {
		if inSets {
			byRevision[p.revision] = append(byRevision[p.revision], p)
		} else if err := (release{b, p}).Apply(b.Env); err != nil {
			return err
		}
	}
	for _, revision := range step.SortedKeys(byRevision) {
		if err := b.storeSet(byRevision[revision]); err != nil {
			return err
		}
	}
	return nil
}

// storeSet stores the ReplicaSet that a Deployment shows for some pods of one revision, and gives them to it.
func (b Broker) storeSet(pods []pod) error {
	from, r := pods[0].of, b.Catalog.Revisions(pods[0].of.UID)[pods[0].revision]
	if r.Template == nil {
		return fmt.Errorf("%w: a template of %s has not arrived on this node; try again", step.ErrInvalid, from.Key)
	}
	var set appsv1.ReplicaSet
	r.Written = nil // its pods stay as they are, with their sidecars
	face, err := state.ReplicaSetFace(from, &r.Revision, state.Counts{Wanted: len(pods)})
	if err == nil {
		err = state.Convert(face, &set)
	}
	if err != nil {
		return err
	}
	set.OwnerReferences, set.Spec.MinReadySeconds = nil, int32(from.MinReady.Seconds())
	key := state.MakeKey(state.ReplicaSets, from.Namespace, set.Name)
	values, err := state.StoredRegisters(key, &set)
	if err != nil {
		return err
	}
	w, err := b.create(key, &pods[0], values)
	for i := 0; err == nil && i < len(pods); i++ {
		err = b.give(&pods[i], w, state.SlotIndex(i), w.Revision)
	}
	return err
}
