package testnet

import (
	"maps"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
	"holon/testnet/check"
)

// verdict has the rules that hold after the calm of every history, and once everything is deleted.
type verdict struct{ part }

// readable opens every disk as a snapshot of it does: by a core that only reads.
func (vd *verdict) readable() {
	w := vd.w
	for _, n := range w.nodes {
		c, err := core.New(core.Config{Node: n.name, Peer: n.peer, Cluster: w.keys.id, ClusterKey: w.keys.public(), Replica: n.replica, Passive: true}, w.now, n.disk.load)
		if err != nil {
			w.violate("eventually: the disk of %s cannot be read: %v", n.name, err)
			continue
		}
		if ready := c.Step(w.now, core.Asked{ID: 1, Op: core.Copy{}}); len(ready.Run) > 0 {
			w.violate("eventually: a core that only reads the disk of %s orders %v", n.name, ready.Run)
		}
	}
}

func (vd *verdict) replicas() []check.Replica {
	var all []check.Replica
	for _, n := range vd.w.nodes {
		if n.up {
			all = append(all, check.Replica{Node: n.name, Records: n.seen, Shown: n.shown, Pods: slottedPods(n)})
		}
	}
	return all
}

func (vd *verdict) eventually() {
	w := vd.w
	replicas := vd.replicas()
	if len(replicas) != len(w.nodes) {
		w.violate("world: %d of %d nodes are up after the calm", len(replicas), len(w.nodes))
	}
	if len(replicas) == 0 {
		return
	}
	w.bad = append(w.bad, check.Equal(replicas)...)
	w.sides.countAlike()
	w.returns.oneEach()
	vd.readable()
	// Whoever was evicted, or evicts on a side of its own, purges by another list of members:
	// what it tells others of that may be all that is left of a delete.
	if w.Counts.Core.Divergences > 0 && w.Counts.RollbacksUnseen+w.Counts.MemberEvictions == 0 {
		w.violate("anytime: stores of equal contexts differed although no disk was rolled back in secret and nobody was evicted")
	}
	fits := vd.fits(replicas)
	w.bad = append(w.bad, check.ExactlyOnce(replicas, fits)...)
	w.bad = append(w.bad, check.Claims(replicas, fits)...)
	if fits {
		w.bad = append(w.bad, check.Jobs(replicas)...)
		w.bad = append(w.bad, check.Deserted(replicas)...)
		w.bad = append(w.bad, check.Faces(replicas)...)
	}
	w.bad = append(w.bad, vd.document(replicas, fits && w.Counts.disksLost() == 0)...)
	for _, n := range w.nodes {
		w.ledger.Survived(n.name, n.disk.record)
		w.ledger.Everywhere(n.name, n.disk.record)
		w.auditor.startedOnce(n)
	}
}

// fits reports whether the cluster has ample room for everything that is wanted
// (half of it, so that packing is no question), and nothing crashes by itself.
func (vd *verdict) fits(replicas []check.Replica) bool {
	w := vd.w
	wanted := int64(0)
	for _, key := range slices.Sorted(maps.Keys(replicas[0].Records)) { // sorted, since Jobs are counted until it returns
		rec := replicas[0].Records[key]
		if crashesInSet(key, rec) {
			return false // a set may run it on, below its partition or until its pod is deleted
		}
		if !state.IsWorkload(key.Resource()) {
			continue
		}
		workload, err := state.DecodeWorkload(key, rec)
		if err != nil || workload == nil {
			continue
		}
		if workload.Job != nil {
			w.jobs.count(workload.Job)
			continue // what it takes it gives back
		}
		if workload.Daemon() && crowded(workload, replicas) || keepsCrashing(workload, replicas) {
			return false
		}
		wanted += int64(check.Wanted(workload, replicas)) * state.Requests(&workload.Template.Spec).CPU
		for _, c := range workload.Template.Spec.Containers {
			if c.Image == check.Crashing {
				return false
			}
		}
	}
	return 2*wanted <= room.CPU*int64(len(w.nodes)-w.pressure.squeezed()) && !slices.ContainsFunc(replicas, full)
}

// full reports whether a node runs as many pods as it takes: what has its data there waits,
// though others have room (seed 865 of kind returns).
func full(r check.Replica) bool {
	count := 0
	for i := range r.Pods {
		if alive(&r.Pods[i]) {
			count++
		}
	}
	return count >= int(room.Pods)
}

// keepsCrashing reports whether a ReplicaSet or a ReplicationController has a pod that crashes. A new template does not replace it.
func keepsCrashing(wl *state.Workload, replicas []check.Replica) bool {
	if r := wl.Key.Resource(); r != state.ReplicaSets && r != state.ReplicationControllers {
		return false
	}
	return slices.ContainsFunc(replicas, func(r check.Replica) bool {
		return slices.ContainsFunc(r.Pods, func(p runtime.Status) bool {
			id, _ := state.ParseSlotID(p.Slot)
			return id.Workload == wl.UID && slices.ContainsFunc(p.Containers, func(c runtime.ContainerStatus) bool { return c.Image == check.Crashing })
		})
	})
}

// crashesInSet reports whether a record is a template of a StatefulSet that crashes.
func crashesInSet(key state.Key, rec *crdt.Record) bool {
	live := rec.Live()
	if key.Resource() != state.Revisions || live == nil {
		return false
	}
	owner := string(live.Registers[state.RevisionOwner].Value)
	return strings.Contains(owner, state.StatefulSets) && strings.Contains(string(live.Registers[state.RevisionTemplate].Value), `"image":"`+check.Crashing+`"`)
}

func (vd *verdict) deleteAll() {
	n := vd.w.nodes[0]
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		if key == lanPool || state.Plans(key.Resource()) && !vd.goesAlong(n.seen[key], key) {
			n.remove(key)
		}
	}
}

// goesAlong reports whether a Job is deleted with its CronJob. Nobody deletes what
// belongs to a CronJob that he has never heard of, because it was on one disk only.
func (vd *verdict) goesAlong(rec *crdt.Record, key state.Key) bool {
	w := vd.w
	job, err := state.DecodeWorkload(key, rec)
	return err == nil && job != nil && job.Job != nil && job.Job.Owner != nil && w.Counts.disksLost() == 0
}

func (vd *verdict) finally() {
	w := vd.w
	w.bad = append(w.bad, check.Equal(vd.replicas())...)
	lost := w.Counts.disksLost() > 0
	w.bad = append(w.bad, check.NothingLeaked(vd.replicas(), lost)...)
	w.bad = append(w.bad, vd.document(vd.replicas(), !lost)...)
	// Who was away until a delete was purged elsewhere puts the claim aside, and keeps the data.
	if accounts := &w.Counts.Core; !lost && w.Counts.MemberEvictions == 0 && accounts.Superseded+accounts.Dropped == 0 {
		w.volumes.noVolumes()
		w.cargo.noneStaged()
		w.snapshots.noCopies()
	}
}

// document judges what is stored. Between a rollback that nothing outside the
// database told of and the first word of a peer, dots are used twice.
func (vd *verdict) document(replicas []check.Replica, settled bool) []string {
	return slices.DeleteFunc(check.Document(replicas, settled), func(bad string) bool {
		return vd.w.Counts.RollbacksUnseen > 0 && strings.Contains(bad, ": dot: ")
	})
}
