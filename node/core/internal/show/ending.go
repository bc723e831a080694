package show

import (
	"cmp"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// A pod is shown until its program has ended, as what it was: who waits for the end of one
// looks at its UID or its labels. Its workload may be gone by then, so what it was is taken
// from how it was shown last.

// deriveLeftovers shows the runs of a workload that is gone.
func (pr *Presenter) deriveLeftovers(uid crdt.UID, shown map[state.Key]bool) {
	for _, r := range pr.shownRuns(uid) {
		if r.Status.Name == "" {
			continue
		}
		key := state.MakeKey(state.Pods, r.Status.Namespace, r.Status.Name)
		if pr.ceded(r.Status, key) {
			if _, there := shown[key]; !there { // another of its runs may be shown
				shown[key] = false
			}
			continue
		}
		shown[key] = true
		pr.deriveLeftover(key, r)
	}
}

// deriveLeftover shows a run whose workload is gone.
func (pr *Presenter) deriveLeftover(key state.Key, r roster.Run) {
	lost, status := !pr.roster.Live(r.Node), *r.Status
	status.Stopping = true // also where its node has not heard of it
	was, known := pr.pods[key]
	if !known || was.face.Run != status.Run || was.face.Workload == nil {
		if !pr.shownPod(status.Slot.Workload, key, &state.PodFace{Slot: status.Slot, Run: status.Run, Node: r.Node, NodeLost: lost, Status: &status}, 0) {
			pr.board.Publish(key, state.StrayFace(r.Node, &status, lost), 0)
		}
		return
	}
	face, w := was.face, was.face.Workload
	face.Status, face.Node, face.NodeLost = &status, r.Node, lost
	face.Ends = pr.endsBy(key, status.Run, face.Template)
	if pr.shownPod(status.Slot.Workload, key, &face, 0) {
		return
	}
	value, err := face.Value()
	if err != nil {
		pr.env.Warn(key, "InvalidTemplate", "%v", err)
		return
	}
	if workload.TraitsOf(w).IsPod {
		keepStoredMeta(value, w)
	}
	pr.board.Publish(key, value, 0)
}

// endsBy is by when a pod that is shown is to have ended, for display: its grace period from
// when this node first knew that it shall.
func (pr *Presenter) endsBy(key state.Key, run state.RunID, template *corev1.PodTemplateSpec) string {
	if was := pr.pods[key]; was.face.Run == run && was.face.Ends != "" {
		return was.face.Ends
	}
	wall := pr.env.Clocks.Own(pr.env.Now)
	if wall == 0 {
		return step.UnknownTime
	}
	if template == nil {
		template = &corev1.PodTemplateSpec{}
	}
	return time.UnixMilli(wall).Add(workload.Grace(template)).UTC().Format(time.RFC3339)
}

// succeeded reports whether the name of a set's pod that was deleted is its successor's
// already. It does not go back: who watches has seen the first one's end.
func (pr *Presenter) succeeded(w *state.Workload, s *state.Slot, r roster.Run) bool {
	is, shown := pr.pods[state.MakeKey(state.Pods, w.Namespace, state.SetPodName(w.Name, s.ID.Index))]
	return !shown || is.face.Run != r.Status.Run
}

// ceded reports whether the name of a run that a workload left behind when it went is another
// run's by now, or was. It does not come back: who watches has seen it deleted.
func (pr *Presenter) ceded(r *state.RunStatus, key state.Key) bool {
	shown, known := pr.objects[r.Slot.Workload][key]
	reborn := pr.catalog.UID(key) != crdt.UID{}
	bearer := cmp.Or(pr.pods[key].face.Run, pr.lastRuns[key], r.Run)
	// A node may report a pod under a new owner whose record has not arrived. That pod is not ending.
	former := pr.pods[key].face.Slot.Workload
	handedOver := former != r.Slot.Workload && pr.catalog.Workload(former) != nil
	return known && !shown || reborn || bearer != r.Run || handedOver
}

// Dismiss stops showing a pod that is on its way out: a user does not wait for its end, or
// knows that its node will not come back. Other nodes go on showing it. An empty uid means any.
func (pr *Presenter) Dismiss(key state.Key, uid string) {
	is, shown := pr.pods[key]
	if !shown || uid != "" && is.face.UID != uid {
		return
	}
	known := map[state.RunID]bool{}
	for _, s := range pr.statuses.All() {
		for i := range s.Runs {
			known[s.Runs[i].Run] = true
		}
	}
	maps.DeleteFunc(pr.dismissed, func(run state.RunID, _ bool) bool { return !known[run] })
	pr.dismissed[is.face.Run] = true
	pr.due[is.face.Slot.Workload] = true
	pr.invalidate(is.face.Slot)
}
