package run

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// Writer is a pod on this node that can write to the data of a claim, or soon will.
type Writer struct {
	Run      runtime.RunID
	Pod      state.Key
	Template *corev1.PodTemplateSpec // nil if no run of this node is known for it
	Running  []string                // its containers that run
	Alive    bool                    // one of them runs, or is about to
	Stays    bool                    // it is wanted and has not ended, so its containers are to run
	Busy     bool                    // the runtime is working on it
	Borrows  bool                    // it mounts the volume's directory as a hostPath, and does not name the claim
}

// Writers lists those of a claim, by their runs.
func (rn *Runner) Writers(claim *state.Claim) (list []Writer) {
	add := func(id state.RunID, w Writer) {
		w.Run = runtime.RunID(id)
		for _, c := range rn.seen[id].Containers {
			if w.Alive = w.Alive || c.State != runtime.Exited; c.State == runtime.Running {
				w.Running = append(w.Running, c.Name)
			}
		}
		list = append(list, w)
	}
	for id, r := range rn.runs {
		if has := rn.mountsClaim(r, claim); has || borrows(r, claim) {
			add(id, Writer{Pod: r.about(), Template: r.template, Stays: r.goesOn() && !rn.pod(r).Over(), Busy: r.busy, Borrows: !has})
		}
	}
	for id := range rn.strangers {
		if pod := rn.seen[id]; runtime.InUse(claim.Volume, []runtime.Status{pod}) {
			add(id, Writer{Pod: state.MakeKey(state.Pods, pod.Namespace, pod.Name)})
		}
	}
	slices.SortFunc(list, func(a, b Writer) int { return strings.Compare(string(a.Run), string(b.Run)) })
	return list
}

func (rn *Runner) mountsClaim(r *record, claim *state.Claim) bool {
	if pod, here := rn.seen[r.id]; here {
		return runtime.InUse(claim.Volume, []runtime.Status{pod})
	}
	return r.template != nil && slices.ContainsFunc(rn.mounts(r).Uses, func(use state.ClaimUse) bool { return use.Claim == claim.Key })
}

// borrows finds what Compose does with a volume of another project.
func borrows(r *record, claim *state.Claim) bool {
	return r.template != nil && !claim.Written() && slices.ContainsFunc(r.template.Spec.Volumes, func(v corev1.Volume) bool {
		return v.HostPath != nil && slices.Contains(strings.Split(v.HostPath.Path, "/"), claim.Volume)
	})
}

// Pause leaves the writers of a claim as they are, since they are about to be frozen: nothing is started,
// stopped or probed in them until Unpause. One claim is paused at a time.
func (rn *Runner) Pause(claim *state.Claim) { rn.paused = claim }

// Unpause ends a Pause, if there is one.
func (rn *Runner) Unpause() {
	if rn.paused == nil {
		return
	}
	for _, r := range rn.runs {
		if rn.isPaused(r) {
			r.thawed = rn.env.Now
		}
	}
	maps.Copy(rn.dirty, rn.blocked)
	rn.paused, rn.blocked, rn.pending = nil, map[state.RunID]bool{}, true
	rn.env.Wake(rn.env.Now)
}

func (rn *Runner) isPaused(r *record) bool {
	return rn.paused != nil && (rn.mountsClaim(r, rn.paused) || borrows(r, rn.paused))
}

// pausedSince reports whether a run has been paused at any time since an instant.
func (rn *Runner) pausedSince(r *record, since step.Instant) bool {
	return r.thawed > since || rn.isPaused(r)
}

// Ending reports whether all pods of this node are about to stop.
func (rn *Runner) Ending() bool { return rn.shutdown != staysUp || rn.gate.stopping }
