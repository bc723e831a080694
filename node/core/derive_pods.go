package core

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
)

// madePod is what the face of a Pod was made of.
type madePod struct {
	face  state.PodFace
	token uint64
}

// samePod reports whether two pods would look the same.
func samePod(f, g *state.PodFace) bool {
	return f.Workload == g.Workload && f.Node == g.Node && f.HostIP == g.HostIP && f.NodeLost == g.NodeLost && f.Run == g.Run &&
		f.UID == g.UID && f.Template == g.Template && f.Priority == g.Priority && f.Why == g.Why && samePodStatus(f.Status, g.Status) &&
		maps.Equal(f.Labels, g.Labels) && maps.Equal(f.Notes, g.Notes) && (len(f.Kept)+len(g.Kept) == 0 || reflect.DeepEqual(f.Kept, g.Kept))
}

func samePodStatus(s, t *state.RunStatus) bool {
	if s == nil || t == nil {
		return s == t
	}
	return s.Phase == t.Phase && s.Ready == t.Ready && s.Refused == t.Refused && s.Message == t.Message && s.IP == t.IP &&
		s.Started == t.Started && s.Created == t.Created && s.Stopping == t.Stopping && slices.Equal(s.Containers, t.Containers) &&
		slices.Equal(s.Init, t.Init) && s.Initializing == t.Initializing
}

// shownPod reports whether a pod is shown already as face says, and remembers
// that it will be.
func (d *derived) shownPod(key state.Key, face *state.PodFace, token uint64) bool {
	if before, ok := d.pods[key]; ok && before.token == token && samePod(&before.face, face) {
		return true
	}
	d.pods[key] = madePod{*face, token}
	return false
}

// madeSpec is a template's spec as JSON.
type madeSpec struct {
	template *corev1.PodTemplateSpec
	spec     map[string]any
}

// specOf makes the spec of a pod's template, once for all its pods.
func (d *derived) specOf(f *state.PodFace) map[string]any {
	if f.Template == nil {
		return nil
	}
	made := d.specs[f.Workload.UID][f.Revision]
	if made.template != f.Template {
		spec, err := state.SpecOfPods(&f.Template.Spec)
		if err != nil {
			return nil // Value will say why
		}
		made = madeSpec{f.Template, spec}
		setPart(d.specs, f.Workload.UID, f.Revision, made)
	}
	return made.spec
}

// forgetSpecs drops the specs of templates that a workload no longer has. Every write to it decodes a new one, which keeps that
// whole state of the object alive.
func (c *Core) forgetSpecs(uid crdt.UID) {
	specs := c.derived.specs[uid]
	maps.DeleteFunc(specs, func(revision string, made madeSpec) bool { return made.template != c.index.template(uid, revision) })
	if len(specs) == 0 {
		delete(c.derived.specs, uid)
	}
}

// placedRun is a run as some node reports it.
type placedRun struct {
	node   string
	status *state.RunStatus
}

func (r placedRun) equal(o placedRun) bool { return r.node == o.node && r.status.Equal(o.status) }

// runsOf lists the runs of a workload by node, this one last.
func (c *Core) runsOf(uid crdt.UID) (runs []placedRun) {
	byNode := c.status.runs[uid]
	add := func(node string) {
		for _, r := range byNode[node] {
			runs = append(runs, placedRun{node, r})
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		if node != c.cfg.Node && c.belongs(node) {
			add(node)
		}
	}
	add(c.cfg.Node)
	return runs
}

// belongs reports whether a node is this one, or a member that has not left.
func (c *Core) belongs(node string) bool {
	b := c.members.byName[node]
	return node == c.cfg.Node || b != nil && !b.Left
}

func podKey(face *state.PodFace) state.Key {
	return state.MakeKey(state.Pods, face.Workload.Namespace, face.Name)
}

func (c *Core) derivePod(w *state.Workload, face *state.PodFace, shown map[state.Key]bool) {
	key, token := podKey(face), uint64(0)
	if by := c.derived.pods[key].face.Slot.Workload; by != w.UID && c.derived.objects[by][key] {
		c.derived.objects[by][key] = false
		delete(c.index.sheets, by)
	}
	if w.Bare() {
		token = c.replica.Stored(w.Key).Token()
	}
	shown[key] = true
	if c.derived.shownPod(key, face, token) {
		return
	}
	value, err := face.Value()
	if err != nil {
		c.fact(true, w.Key, "InvalidTemplate", "%v", err)
		return
	}
	if w.Bare() {
		keepStoredMeta(value, w)
	}
	ref := &PodRef{Workload: w.Key, Slot: face.Slot, Run: face.Run, Node: face.Node}
	c.out.Derived = append(c.out.Derived, Derived{Key: key, Value: value, Token: token, Pod: ref})
}

// keepStoredMeta gives a bare pod the generation and timestamps it was stored
// with.
func keepStoredMeta(value map[string]any, w *state.Workload) {
	meta := value["metadata"].(map[string]any)
	stored, _ := w.Object["metadata"].(map[string]any)
	for _, field := range []string{"generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "finalizers", "generateName", "ownerReferences"} {
		if v, ok := stored[field]; ok {
			meta[field] = v
		}
	}
}

// podFaces lists the pods of a workload: every run that is reported for a wanted
// slot, and a pending one for each slot whose runner has not reported yet.
func (c *Core) podFaces(w *state.Workload, runs []placedRun) []state.PodFace {
	if w.Evicted != "" && !w.Deleting { // whatever is still on its way out
		return []state.PodFace{c.heldPod(w)}
	}
	var faces []state.PodFace
	bySlot := map[state.SlotIndex][]placedRun{}
	for _, r := range runs {
		bySlot[r.status.Slot.Index] = append(bySlot[r.status.Slot.Index], r)
	}
	for _, s := range c.wanted(w) {
		faces = c.appendSlotFaces(faces, w, &s, bySlot[s.ID.Index])
	}
	for _, r := range runs { // of slots that are not wanted any more
		if c.wants(w, r.status.Slot.Index) || w.Bare() && !w.Stops || w.Set() && showsSlot(faces, r.status.Slot) {
			continue
		}
		faces = append(faces, c.podFace(w, r.status.Slot, r.node, r.status))
	}
	if w.Bare() && w.Stops && len(faces) == 0 {
		faces = append(faces, c.heldPod(w))
	}
	return faces
}

// appendSlotFaces appends the pods of a wanted slot, given its runs.
func (c *Core) appendSlotFaces(faces []state.PodFace, w *state.Workload, s *state.Slot, runs []placedRun) []state.PodFace {
	// Word of a deleted workload may come slot by slot: what runs is shown.
	if s.Home.Node == "" && len(runs) == 0 && (w.InOrder && !c.nextInOrder(w, s.ID.Index) || c.aboutToPlace(w)) {
		return faces // it has no pod yet
	}
	assigned := c.assigned(s)
	if assigned == "" && c.sched.booking.view != nil {
		assigned = s.Home.Node // lost, and nobody stands in
	}
	revision := s.Run.Revision
	if revision == "" {
		revision = c.firstRevision(w, s.ID.Index)
	}
	expected := state.MakeRunID(s.ID, revision, assigned, s.Run.Nonce)
	found, before := false, len(faces)
	for _, r := range runs {
		status, deleted := r.status, w.Job == nil && !ofNonce(s, r.node, r.status)
		if deleted && w.Set() && c.succeeded(w, s, r) {
			continue
		}
		if deleted && !status.Stopping { // its node has not heard of it
			ending := *status
			ending.Stopping, status = true, &ending
		}
		faces = append(faces, c.podFace(w, s.ID, r.node, status))
		found = found || r.status.Run == expected
	}
	if of := faces[before:]; w.OneName() && len(of) > 1 { // show who runs it in this view
		shown := slices.IndexFunc(of, func(f state.PodFace) bool { return w.Set() && !ofNonce(s, f.Node, f.Status) })
		if shown < 0 {
			shown = slices.IndexFunc(of, func(f state.PodFace) bool { return f.Run == expected })
		}
		faces = append(faces[:before], of[max(shown, 0)])
	}
	if !found && (!w.OneName() || len(faces) == before) && (w.Job == nil || !w.Job.Spent(s.ID.Index, s.Run.Nonce)) {
		pending := c.podFace(w, s.ID, assigned, &state.RunStatus{Run: expected, Revision: revision, Phase: state.Pending, Slot: s.ID})
		pending.Status = nil
		pending.Why = cmp.Or(c.whyPlaced(w, s.ID.Index), "not scheduled yet")
		faces = append(faces, pending)
	}
	return faces
}

// aboutToPlace reports whether somebody else is expected to write in a moment where slots
// go. Until then their pods have no names yet, but for those that do not follow from it:
// whoever watches would see another pod come and go.
func (c *Core) aboutToPlace(w *state.Workload) bool {
	_, undone := c.sched.undone[w.UID]
	return undone && !w.OneName()
}

func (c *Core) podFace(w *state.Workload, slot state.SlotID, node string, r *state.RunStatus) state.PodFace {
	r = withheld(w, r)
	f := state.PodFace{
		Workload: w, Slot: slot, Run: r.Run, Revision: r.Revision, Name: podName(w, slot, r.Revision, r.Run),
		UID: podUID(w, slot, r.Run), Node: node, Status: r, Template: c.index.template(w.UID, r.Revision),
		NodeLost: node != "" && !c.live(node),
	}
	f.Spec = c.derived.specOf(&f)
	if f.Template != nil {
		f.Priority = c.index.priorities.Of(&f.Template.Spec)
	}
	if s := c.statusOf(node); s != nil {
		f.HostIP = s.HostIP
	}
	if r.Stopping {
		f.Ends = c.endsBy(state.MakeKey(state.Pods, w.Namespace, f.Name), r.Run, f.Template)
	}
	if m, ok := c.index.podMeta[f.UID]; ok && !w.Bare() {
		f.Labels, f.Notes, f.Kept = m.Labels, m.Annotations, m.Status
	}
	if w.Bare() {
		f.Kept, _ = w.Object["status"].(map[string]any)
	}
	return f
}

// showsSlot reports whether one of the pods is of a slot.
func showsSlot(pods []state.PodFace, slot state.SlotID) bool {
	return slices.ContainsFunc(pods, func(f state.PodFace) bool { return f.Slot == slot })
}

// A pod is shown until its program has ended, as what it was: who waits for the end of one
// looks at its UID or its labels. Its workload may be gone by then, so what it was is taken
// from how it was shown last.

// deriveLeftovers shows the runs of a workload that is gone.
func (c *Core) deriveLeftovers(uid crdt.UID, shown map[state.Key]bool) {
	for _, r := range c.shownRuns(uid) {
		if r.status.Name == "" {
			continue
		}
		key := state.MakeKey(state.Pods, r.status.Namespace, r.status.Name)
		if c.ceded(r.status, key) {
			if _, there := shown[key]; !there { // another of its runs may be shown
				shown[key] = false
			}
			continue
		}
		shown[key] = true
		c.deriveLeftover(key, r)
	}
}

// deriveLeftover shows a run whose workload is gone.
func (c *Core) deriveLeftover(key state.Key, r placedRun) {
	lost, status := !c.live(r.node), *r.status
	status.Stopping = true // also where its node has not heard of it
	was, known := c.derived.pods[key]
	if !known || was.face.Run != status.Run || was.face.Workload == nil {
		if !c.derived.shownPod(key, &state.PodFace{Slot: status.Slot, Run: status.Run, Node: r.node, NodeLost: lost, Status: &status}, 0) {
			c.publish(key, state.StrayFace(r.node, &status, lost), 0)
		}
		return
	}
	face, w := was.face, was.face.Workload
	face.Status, face.Node, face.NodeLost = &status, r.node, lost
	face.Ends = c.endsBy(key, status.Run, face.Template)
	if c.derived.shownPod(key, &face, 0) {
		return
	}
	value, err := face.Value()
	if err != nil {
		c.fact(true, key, "InvalidTemplate", "%v", err)
		return
	}
	if w.Bare() {
		keepStoredMeta(value, w)
	}
	c.publish(key, value, 0)
}

// endsBy is by when a pod that is shown is to have ended, for display: its grace period from
// when this node first knew that it shall.
func (c *Core) endsBy(key state.Key, run state.RunID, template *corev1.PodTemplateSpec) string {
	if was := c.derived.pods[key]; was.face.Run == run && was.face.Ends != "" {
		return was.face.Ends
	}
	wall := c.clocks.Own(c.now)
	if wall == 0 {
		return unknownTime
	}
	if template == nil {
		template = &corev1.PodTemplateSpec{}
	}
	return time.UnixMilli(wall).Add(grace(template)).UTC().Format(time.RFC3339)
}

// ofNonce reports whether a run is of the present nonce of its slot: its pod was not deleted.
func ofNonce(s *state.Slot, node string, r *state.RunStatus) bool {
	return r.Run == state.MakeRunID(s.ID, r.Revision, node, s.Run.Nonce)
}

// succeeded reports whether the name of a set's pod that was deleted is its successor's
// already. It does not go back: who watches has seen the first one's end.
func (c *Core) succeeded(w *state.Workload, s *state.Slot, r placedRun) bool {
	is, shown := c.derived.pods[state.MakeKey(state.Pods, w.Namespace, state.SetPodName(w.Name, s.ID.Index))]
	return !shown || is.face.Run != r.status.Run
}

// shownRuns are the runs of a workload but for those that somebody has dismissed.
func (c *Core) shownRuns(uid crdt.UID) []placedRun {
	runs := c.runsOf(uid)
	if len(c.derived.dismissed) == 0 {
		return runs
	}
	return slices.DeleteFunc(runs, func(r placedRun) bool { return c.derived.dismissed[r.status.Run] })
}

// shownRunsOf is shownRuns for one slot.
func (c *Core) shownRunsOf(slot state.SlotID) (runs []placedRun) {
	for _, r := range c.status.bySlot[slot] {
		if c.belongs(r.node) && !c.derived.dismissed[r.status.Run] {
			runs = append(runs, r)
		}
	}
	slices.SortStableFunc(runs, func(a, b placedRun) int { return count(a.node == c.cfg.Node) - count(b.node == c.cfg.Node) })
	return runs
}

// dismiss stops showing a pod that is on its way out: a user does not wait for its end, or
// knows that its node will not come back. Other nodes go on showing it.
func (c *Core) dismiss(op Dismiss) error {
	is, shown := c.derived.pods[op.Pod]
	if !shown || op.UID != "" && is.face.UID != op.UID {
		return nil
	}
	known := map[state.RunID]bool{}
	for _, s := range append(slices.Collect(maps.Values(c.status.byNode)), c.status.own) {
		for i := range s.Runs {
			known[s.Runs[i].Run] = true
		}
	}
	maps.DeleteFunc(c.derived.dismissed, func(run state.RunID, _ bool) bool { return !known[run] })
	c.derived.dismissed[is.face.Run] = true
	c.derived.workloads[is.face.Slot.Workload] = true
	c.index.outdate(is.face.Slot)
	c.changed(aView)
	return nil
}

// ceded reports whether the name of a run that a workload left behind when it went is another
// run's by now, or was. It does not come back: who watches has seen it deleted.
func (c *Core) ceded(r *state.RunStatus, key state.Key) bool {
	shown, known := c.derived.objects[r.Slot.Workload][key]
	_, reborn := c.index.byKey[key]
	bearer := cmp.Or(c.derived.pods[key].face.Run, c.derived.lastRuns[key], r.Run)
	return known && !shown || reborn || bearer != r.Run
}
