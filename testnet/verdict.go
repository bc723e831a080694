package testnet

import (
	"maps"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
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
	vd.excuse(replicas)
	w.jobs.count(replicas[0])
	w.bad = slices.Concat(w.bad, check.ExactlyOnce(replicas, true), check.Claims(replicas, true), check.Jobs(replicas), check.Deserted(replicas),
		check.Faces(replicas), vd.document(replicas, w.Counts.disksLost() == 0))
	for _, n := range w.nodes {
		w.ledger.Survived(n.name, n.disk.record)
		w.ledger.Everywhere(n.name, n.disk.record)
		w.auditor.startedOnce(n)
	}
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
