package show

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// madePod is what the face of a Pod was made of.
type madePod struct {
	face  state.PodFace
	token uint64
	by    crdt.UID // the workload that shows it; the face of a pod that is ending may name an earlier one
}

// samePod reports whether two pods would look the same.
func samePod(f, g *state.PodFace) bool {
	return f.Workload == g.Workload && f.Node == g.Node && f.HostIP == g.HostIP && f.NodeLost == g.NodeLost && f.Unpinned == g.Unpinned && f.Run == g.Run &&
		f.UID == g.UID && f.Template == g.Template && f.Priority == g.Priority && f.Why == g.Why &&
		f.Amendment == g.Amendment && f.Leaves == g.Leaves && f.ReplicaSet == g.ReplicaSet && samePodStatus(f.Status, g.Status) &&
		maps.Equal(f.Labels, g.Labels) && maps.Equal(f.Notes, g.Notes) && (len(f.Kept)+len(g.Kept) == 0 || reflect.DeepEqual(f.Kept, g.Kept))
}

func samePodStatus(s, t *state.RunStatus) bool {
	if s == nil || t == nil {
		return s == t
	}
	return s.Phase == t.Phase && s.Ready == t.Ready && s.Refused == t.Refused && s.Message == t.Message && s.IP == t.IP &&
		s.Started == t.Started && s.Created == t.Created && s.Stopping == t.Stopping && slices.Equal(s.Containers, t.Containers) &&
		slices.Equal(s.Init, t.Init) && s.Initializing == t.Initializing && s.Since == t.Since && s.Generation == t.Generation &&
		slices.Equal(s.Ephemeral, t.Ephemeral) && s.Resize == t.Resize
}

// shownPod reports whether a pod is shown already as face says, and remembers that it will be, by one workload. Another that
// has shown it so far may no longer retract it.
func (pr *Presenter) shownPod(by crdt.UID, key state.Key, face *state.PodFace, token uint64) bool {
	before, known := pr.pods[key]
	if before.by != by && pr.objects[before.by][key] {
		pr.objects[before.by][key] = false
		delete(pr.sheets, before.by)
	}
	same := known && before.token == token && samePod(&before.face, face)
	if !same {
		pr.pods[key] = madePod{*face, token, by}
	} else if before.by != by {
		pr.pods[key] = madePod{before.face, token, by}
	}
	return same
}

// madeSpec is a template's spec as JSON.
type madeSpec struct {
	template *corev1.PodTemplateSpec
	spec     map[string]any
}

// specOf makes the spec of a pod's template, once for all its pods.
func (pr *Presenter) specOf(f *state.PodFace) map[string]any {
	if f.Template == nil || f.Amendment != nil && f.Amendment.Spec != nil {
		return nil
	}
	made := pr.specs[f.Workload.UID][f.Revision]
	if made.template != f.Template {
		spec, err := state.SpecOfPods(&f.Template.Spec)
		if err != nil {
			return nil // Value will say why
		}
		made = madeSpec{f.Template, spec}
		step.SetIn(pr.specs, f.Workload.UID, f.Revision, made)
	}
	return made.spec
}

// forgetSpecs drops the specs of templates that a workload no longer has. Every write to it decodes a new one, which keeps that
// whole state of the object alive.
func (pr *Presenter) forgetSpecs(uid crdt.UID) {
	specs := pr.specs[uid]
	maps.DeleteFunc(specs, func(revision string, made madeSpec) bool { return made.template != pr.catalog.Template(uid, revision) })
	if len(specs) == 0 {
		delete(pr.specs, uid)
	}
}

func podKey(face *state.PodFace) state.Key {
	return state.MakeKey(state.Pods, face.Workload.Namespace, face.Name)
}

func (pr *Presenter) derivePod(w *state.Workload, face *state.PodFace, shown map[state.Key]bool) {
	key, token := podKey(face), uint64(0)
	if workload.TraitsOf(w).IsPod {
		token = pr.env.Token(w.Key)
	}
	shown[key] = true
	if pr.shownPod(w.UID, key, face, token) {
		return
	}
	value, err := face.Value()
	if err != nil {
		pr.env.Warn(w.Key, "InvalidTemplate", "%v", err)
		return
	}
	if workload.TraitsOf(w).IsPod {
		keepStoredMeta(value, w)
	}
	ref := &PodRef{Workload: w.Key, Slot: face.Slot, Run: face.Run, Node: face.Node}
	pr.board.out = append(pr.board.out, Derived{Key: key, Value: value, Token: token, Pod: ref})
}

// keepStoredMeta gives a bare pod the timestamps and owners that it was stored with.
func keepStoredMeta(value map[string]any, w *state.Workload) {
	meta := value["metadata"].(map[string]any)
	stored, _ := w.Object["metadata"].(map[string]any)
	for _, field := range []string{"creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "finalizers", "generateName", "ownerReferences", "managedFields"} {
		if v, ok := stored[field]; ok {
			meta[field] = v
		}
	}
}

// Pods lists the pods of a workload: every run that is reported for it, and a pending pod for
// each wanted slot whose node has not reported yet.
func (pr *Presenter) Pods(w *state.Workload) []state.PodFace {
	runs := pr.shownRuns(w.UID)
	if w.Evicted != "" && !w.Deleting { // whatever is still on its way out
		return []state.PodFace{pr.heldPod(w)}
	}
	var faces []state.PodFace
	bySlot := map[state.SlotIndex][]roster.Run{}
	for _, r := range runs {
		bySlot[r.Status.Slot.Index] = append(bySlot[r.Status.Slot.Index], r)
	}
	for _, s := range pr.plan.Slots(w) {
		faces = pr.appendSlotFaces(faces, w, &s, bySlot[s.ID.Index])
	}
	for _, r := range runs { // of slots that are not wanted any more
		if pr.plan.Wants(w, r.Status.Slot.Index) || workload.TraitsOf(w).IsPod && !w.Stops || workload.TraitsOf(w).Ordinal && showsSlot(faces, r.Status.Slot) {
			continue
		}
		faces = append(faces, pr.podFace(w, r.Status.Slot, r.Node, r.Status))
	}
	if workload.TraitsOf(w).IsPod && w.Stops && len(faces) == 0 {
		faces = append(faces, pr.heldPod(w))
	}
	return faces
}

// appendSlotFaces appends the pods of a wanted slot, given its runs.
func (pr *Presenter) appendSlotFaces(faces []state.PodFace, w *state.Workload, s *state.Slot, runs []roster.Run) []state.PodFace {
	// Word of a deleted workload may come slot by slot: what runs is shown.
	if s.Home.Node == "" && len(runs) == 0 && (pr.cluster.Queued(w, s.ID.Index) || pr.aboutToPlace(w) || pr.heldByQuota(w, s)) {
		return faces // it has no pod yet
	}
	assigned := pr.plan.Assigned(s)
	if assigned == "" && pr.plan.View() != nil {
		assigned = s.Home.Node // lost, and nobody stands in
	}
	revision := s.Run.Revision
	if revision == "" {
		revision = pr.plan.FirstRevision(w, s.ID.Index)
	}
	expected := s.RunID(revision, assigned)
	found, before := false, len(faces)
	for _, r := range runs {
		status, deleted := r.Status, !workload.TraitsOf(w).Finite && !r.OfNonce(s)
		if deleted && workload.TraitsOf(w).Ordinal && pr.succeeded(w, s, r) {
			continue
		}
		if deleted && !status.Stopping { // its node has not heard of it
			ending := *status
			ending.Stopping, status = true, &ending
		}
		faces = append(faces, pr.podFace(w, s.ID, r.Node, status))
		found = found || r.Status.Run == expected
	}
	if of := faces[before:]; w.OneName() && len(of) > 1 { // show who runs it in this view
		shown := slices.IndexFunc(of, func(f state.PodFace) bool {
			return workload.TraitsOf(w).Ordinal && !roster.Run{Node: f.Node, Status: f.Status}.OfNonce(s)
		})
		if shown < 0 {
			shown = slices.IndexFunc(of, func(f state.PodFace) bool { return f.Run == expected })
		}
		faces = append(faces[:before], of[max(shown, 0)])
	}
	if !found && (!w.OneName() || len(faces) == before) && !workload.Spent(w, s) {
		pending := pr.podFace(w, s.ID, assigned, &state.RunStatus{Run: expected, Revision: revision, Phase: state.Pending, Slot: s.ID})
		pending.Status = nil
		pending.Why = cmp.Or(pr.plan.Reason(w, s.ID.Index), "not scheduled yet")
		faces = append(faces, pending)
	}
	return faces
}

func (pr *Presenter) heldByQuota(w *state.Workload, s *state.Slot) bool {
	why := pr.plan.OverQuota(w.UID)
	return w.Admission.None || why != "" && why == pr.plan.Reason(w, s.ID.Index)
}

// aboutToPlace reports whether somebody else is expected to write in a moment where slots
// go. Until then their pods have no names yet, but for those that do not follow from it:
// whoever watches would see another pod come and go.
func (pr *Presenter) aboutToPlace(w *state.Workload) bool {
	return pr.plan.Unwritten(w.UID) && !w.OneName()
}

func (pr *Presenter) podFace(w *state.Workload, slot state.SlotID, node string, r *state.RunStatus) state.PodFace {
	f := pr.cluster.Face(w, slot, node, r)
	if f.NodeLost && w.Template != nil && w.Keeps() {
		pin := pr.plan.Pin(w, slot)
		f.Unpinned = pin.Copied || pin.Node != "" && pin.Node != node && !pin.Pledged
	}
	if f.Spec = pr.specOf(&f); r.Stopping || f.Leaves {
		f.Ends = pr.endsBy(podKey(&f), r.Run, f.Template)
	}
	return f
}

// heldPod is a Pod that finalizers hold after its containers are gone.
func (pr *Presenter) heldPod(w *state.Workload) state.PodFace {
	s := pr.catalog.Slots(w.UID)[w.First]
	id, phase := state.SlotID{Workload: w.UID, Index: w.First}, w.Ended
	switch {
	case phase != "":
	case s.Home.Node == "":
		phase = state.Pending
	default:
		phase = state.Failed
	}
	return pr.podFace(w, id, s.Home.Node, &state.RunStatus{
		Run: state.MakeRunID(id, w.Revision, s.Home.Node, s.Run.Nonce), Revision: w.Revision, Phase: phase, Slot: id,
	})
}

// showsSlot reports whether one of the pods is of a slot.
func showsSlot(pods []state.PodFace, slot state.SlotID) bool {
	return slices.ContainsFunc(pods, func(f state.PodFace) bool { return f.Slot == slot })
}

// shownRuns are the runs of a workload but for those that somebody has dismissed.
func (pr *Presenter) shownRuns(uid crdt.UID) []roster.Run {
	runs := pr.statuses.MemberRuns(uid)
	if len(pr.dismissed) == 0 {
		return runs
	}
	return slices.DeleteFunc(runs, func(r roster.Run) bool { return pr.dismissed[r.Status.Run] })
}

// shownRunsOf is shownRuns for one slot.
func (pr *Presenter) shownRunsOf(slot state.SlotID) (runs []roster.Run) {
	for _, r := range pr.statuses.SlotRuns(slot) {
		if pr.roster.Belongs(r.Node) && !pr.dismissed[r.Status.Run] {
			runs = append(runs, r)
		}
	}
	slices.SortStableFunc(runs, func(a, b roster.Run) int {
		return step.Count(a.Node == pr.env.Node) - step.Count(b.Node == pr.env.Node)
	})
	return runs
}
