package run

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// InUse reports whether a pod here has a volume, or is being made with it.
func (rn *Runner) InUse(name string) bool {
	for id := range rn.table.seen {
		if pod := rn.table.seen[id]; runtime.InUse(name, []runtime.Status{pod}) {
			return true
		}
	}
	for _, r := range rn.table.runs {
		if runtime.InUse(name, []runtime.Status{{Claims: r.claims}}) {
			return true
		}
	}
	return false
}

// otherUser names a pod here, other than that of a run, that has a volume; empty if there is none.
func (tb *table) otherUser(r *record, volume string) string {
	for id := range tb.seen {
		if pod := tb.seen[id]; id != r.id && runtime.InUse(volume, []runtime.Status{pod}) {
			return pod.Namespace + "/" + pod.Name
		}
	}
	return ""
}

// RenameVolume gives a volume that no pod has another name.
func (rn *Runner) RenameVolume(from, to string) {
	rn.storage.BeginRename(from)
	rn.outbox.add(Order{Kind: Rename, Volume: from, NewName: to})
}

// RemoveVolume deletes a volume that no claim is bound to.
func (rn *Runner) RemoveVolume(name string) error {
	discard, err := rn.storage.Remove(name, rn.InUse)
	if discard {
		rn.outbox.add(Order{Kind: Discard, Volume: name})
	}
	return err
}

// FinishedPod finds a bare Pod here that has finished and has a volume; empty if there is none.
func (rn *Runner) FinishedPod(volume string) state.Key {
	for _, id := range step.SortedKeys(rn.table.runs) {
		r, seen := rn.table.runs[id], rn.table.seen[id]
		if r.finished(seen) && r.slot.Owner.Resource() == state.Pods && runtime.InUse(volume, []runtime.Status{seen}) {
			return r.slot.Owner
		}
	}
	return ""
}

func (tb *table) mountsClaim(r *record, claim *state.Claim) bool {
	if pod, here := tb.seen[r.id]; here {
		return runtime.InUse(claim.Volume, []runtime.Status{pod})
	}
	return r.template != nil && slices.ContainsFunc(tb.mounts(r).Uses, func(use state.ClaimUse) bool { return use.Claim == claim.Key })
}

// writes reports whether a run can write to a claim's data. A backup freezes these runs, so the same ones have to be paused.
func (rn *Runner) writes(r *record, claim *state.Claim) bool {
	return rn.table.mountsClaim(r, claim) || borrows(r, claim) || rn.overlaps(r, claim)
}

// borrows finds what Compose does with a volume of another project.
func borrows(r *record, claim *state.Claim) bool {
	return r.template != nil && !claim.Written() && slices.ContainsFunc(r.template.Spec.Volumes, func(v corev1.Volume) bool {
		return v.HostPath != nil && slices.Contains(strings.Split(v.HostPath.Path, "/"), claim.Volume)
	})
}

// overlaps reports whether a run mounts the directory of a claim's own PersistentVolume by another way, or a part of it: as a
// hostPath, or through another such volume.
func (rn *Runner) overlaps(r *record, claim *state.Claim) bool {
	own := hostPlace(rn.storage.Locate(claim.Key).Volume)
	if own == "" || r.template == nil {
		return false
	}
	var paths []string
	for _, v := range r.template.Spec.Volumes {
		if v.HostPath != nil && !state.SystemPath(path.Clean(v.HostPath.Path)) { // a monitor that mounts / writes to no database
			paths = append(paths, path.Clean(v.HostPath.Path))
		}
	}
	for _, use := range rn.table.mounts(r).Uses {
		paths = append(paths, hostPlace(rn.storage.Locate(use.Claim).Volume))
	}
	return slices.ContainsFunc(paths, func(other string) bool { return other != "" && (state.Within(other, own) || state.Within(own, other)) })
}

// hostPlace is the directory or the file that a user's volume is; empty if it is nil or remote.
func hostPlace(v *state.Volume) string {
	if v.Dir() == "" {
		return ""
	}
	file, _ := v.Part()
	return path.Join(v.Dir(), file)
}

// Runs reports whether a container here that mounts a claim runs, or may be about to.
func (rn *Runner) Runs(claim *state.Claim) bool {
	return slices.ContainsFunc(rn.Writers(claim), func(w Writer) bool { return !w.Borrows && (w.Alive || w.Busy) })
}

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
		for _, c := range rn.table.seen[id].Containers {
			if w.Alive = w.Alive || c.State != runtime.Exited; c.State == runtime.Running {
				w.Running = append(w.Running, c.Name)
			}
		}
		list = append(list, w)
	}
	for id, r := range rn.table.runs {
		if rn.writes(r, claim) {
			add(id, Writer{Pod: r.about(), Template: r.template, Stays: r.goesOn() && !rn.table.pod(r).Over(), Busy: r.busy, Borrows: !rn.table.mountsClaim(r, claim)})
		}
	}
	for id := range rn.table.strangers {
		if pod := rn.table.seen[id]; runtime.InUse(claim.Volume, []runtime.Status{pod}) {
			add(id, Writer{Pod: state.MakeKey(state.Pods, pod.Namespace, pod.Name)})
		}
	}
	slices.SortFunc(list, func(a, b Writer) int { return strings.Compare(string(a.Run), string(b.Run)) })
	return list
}
