package show

import (
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// display is the workload.Display of one workload: it lists the objects that the workload shows.
type display struct {
	pr    *Presenter
	shown map[state.Key]bool
}

func (pr *Presenter) displayInto(shown map[state.Key]bool) workload.Display {
	pr.display = display{pr, shown}
	return &pr.display
}

func (d *display) Outdated(key state.Key, inputs any) bool {
	d.shown[key] = true
	return d.pr.board.Outdated(key, inputs)
}

func (d *display) Publish(key state.Key, value map[string]any, token uint64) {
	d.pr.board.Publish(key, value, token)
}

func (d *display) OverQuota(w *state.Workload) string { return d.pr.plan.OverQuota(w.UID) }

func (d *display) Stalled(w *state.Workload, n state.Counts) bool {
	pr := d.pr
	next, due := pr.progress[w.UID].Follow(w, n, pr.env.Now)
	if pr.progress[w.UID] = next; due > pr.env.Now {
		pr.stalls.Set(w.UID, due)
	}
	return due != 0 && due <= pr.env.Now
}

// deriveWorkload shows a workload and all that follows from it, and takes back what no longer does.
func (pr *Presenter) deriveWorkload(uid crdt.UID) {
	w := pr.catalog.Workload(uid)
	if sh := pr.sheets[uid]; sh != nil {
		pr.updateSheet(w, sh)
		return
	}
	pr.forgetSpecs(uid)
	shown := map[state.Key]bool{}
	switch j := pr.catalog.CronJob(uid); {
	case j != nil:
		pr.cluster.ShowCron(j, pr.displayInto(shown))
	case w == nil:
		pr.notePods(uid, nil)
		pr.deriveLeftovers(uid, shown)
	case workload.TraitsOf(w).IsPod || workload.TraitsOf(w).Coupled:
		pr.deriveWhole(w, shown)
	default:
		pr.beginSheet(w, shown)
	}
	for _, key := range step.SortedKeys(pr.objects[uid]) {
		if !shown[key] {
			pr.withdraw(uid, key)
		}
	}
	pr.objects[uid] = shown
	if len(shown) == 0 {
		delete(pr.objects, uid)
		delete(pr.progress, uid)
	}
}

// deriveWhole shows a workload that has no sheet, because it has one pod or its pods depend on each other.
func (pr *Presenter) deriveWhole(w *state.Workload, shown map[state.Key]bool) {
	pods := pr.Pods(w)
	for i := range pods {
		pr.derivePod(w, &pods[i], shown)
	}
	pr.notePods(w.UID, pods)
	workload.Of(w).Show(pr.cluster, pr.plan.View(), w, nil, pr.displayInto(shown))
	pr.explain(w, pr.explainSlots(w))
}

func (pr *Presenter) notePods(uid crdt.UID, pods []state.PodFace) {
	pr.env.Journal.Add(step.Change{Kind: step.PodsShown, Slot: state.SlotID{Workload: uid}, Pods: pods})
}

// lastRunsMax bounds lastRuns. An entry is needed only until late reports are in.
const lastRunsMax = 4096

// withdraw retracts an object that a workload no longer has, unless another one shows an object of that name.
func (pr *Presenter) withdraw(uid crdt.UID, key state.Key) {
	heir, own := pr.catalog.UID(key), pr.objects[uid][key]
	if delete(pr.objects[uid], key); !own || heir != uid && heir != (crdt.UID{}) {
		return
	}
	if face := pr.pods[key].face; face.Workload != nil && workload.TraitsOf(face.Workload).Ordinal {
		if len(pr.lastRuns) >= lastRunsMax {
			clear(pr.lastRuns)
		}
		pr.lastRuns[key] = face.Run
	}
	delete(pr.pods, key)
	if pr.board.Retract(key); key.Resource() == state.ReplicaSets {
		pr.dueKeys[key] = true
	}
}

// showAdopted shows a ReplicaSet again that a Deployment derives, after the stored one of its name has gone.
func (pr *Presenter) showAdopted(key state.Key) {
	if pr.catalog.UID(key) != (crdt.UID{}) {
		return
	}
	for uid, shown := range pr.objects {
		if shown[key] && pr.catalog.Workload(uid) != nil {
			delete(pr.board.inputs, key)
			pr.deriveWorkload(uid)
			return
		}
	}
}
