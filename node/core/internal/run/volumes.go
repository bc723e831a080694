package run

import (
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/runtime"
)

// mounts are the claims of a run, for the storage.
func (rn *Runner) mounts(r *record) storage.Mounts {
	return storage.Mounts{Uses: r.workload.Claims(r.template, r.slot.ID.Index), Has: rn.seen[r.id].Claims}
}

// awaitsMount reports whether a run has to wait until a replicated volume is mounted, and has it say why.
func (rn *Runner) awaitsMount(r *record) bool {
	why := rn.storage.Unmounted(rn.mounts(r))
	if why != "" {
		r.reason, r.message, r.retryAt = state.AwaitsMount, why, rn.env.Now+orderRetryMax
		r.claims = nil // of an attempt that has failed; they would keep the volume from being renamed
		rn.env.Journal.Note(step.ReportChanged)
	}
	return why != ""
}

// InUse reports whether a pod here has a volume, or is being made with it.
func (rn *Runner) InUse(name string) bool {
	for id := range rn.seen {
		if pod := rn.seen[id]; runtime.InUse(name, []runtime.Status{pod}) {
			return true
		}
	}
	for _, r := range rn.runs {
		if runtime.InUse(name, []runtime.Status{{Claims: r.claims}}) {
			return true
		}
	}
	return false
}

// otherUser names a pod here, other than that of a run, that has a volume; empty if there is none.
func (rn *Runner) otherUser(r *record, volume string) string {
	for id := range rn.seen {
		if pod := rn.seen[id]; id != r.id && runtime.InUse(volume, []runtime.Status{pod}) {
			return pod.Namespace + "/" + pod.Name
		}
	}
	return ""
}

// volumeChanged asks the gate again about the pods that have a volume that a user wrote: they may have to end.
func (rn *Runner) volumeChanged(volume state.Key) {
	_, _, name := volume.Split()
	for id, r := range rn.runs {
		if runtime.InUse(name, []runtime.Status{rn.seen[id]}) {
			rn.workloadChanged(r.slot.ID.Workload, true)
		}
	}
}

// RenameVolume gives a volume that no pod has another name.
func (rn *Runner) RenameVolume(from, to string) {
	rn.storage.BeginRename(from)
	rn.out.Orders = append(rn.out.Orders, Order{Kind: Rename, Volume: from, NewName: to})
}

// RemoveVolume deletes a volume that no claim is bound to.
func (rn *Runner) RemoveVolume(name string) error {
	discard, err := rn.storage.Remove(name, rn.InUse)
	if discard {
		rn.discard(name)
	}
	return err
}

// FinishedPod finds a bare Pod here that has finished and has a volume; empty if there is none.
func (rn *Runner) FinishedPod(volume string) state.Key {
	for _, id := range step.SortedKeys(rn.runs) {
		r, seen := rn.runs[id], rn.seen[id]
		if r.finished(seen) && r.slot.Owner.Resource() == state.Pods && runtime.InUse(volume, []runtime.Status{seen}) {
			return r.slot.Owner
		}
	}
	return ""
}
