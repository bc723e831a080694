package workload

import (
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// deployment shows each of its revisions as a ReplicaSet.
type deployment struct{ replicaSet }

func (deployment) PodName(w *state.Workload, _ state.SlotID, revision string, run state.RunID) string {
	return state.PodName(w.Name+"-"+revision, run)
}

func (deployment) Show(c *Cluster, _ *scheduler.View, w *state.Workload, sum *Summary, d Display) {
	t, revisions := &sum.Total, c.Catalog.Revisions(w.UID)
	total := state.Counts{Wanted: w.Replicas, Placed: t.Placed, Ready: t.EitherReady, Available: t.EitherAvailable, Updated: t.Updated}
	rollout := state.Rollout{Counts: total, Number: revisions[w.Revision].Number, Stalled: d.Stalled(w, total), Surge: t.Surge, Surged: t.Surged}
	showAs(c, d, w, rollout, state.DeploymentFace)
	for _, hash := range step.SortedKeys(revisions) {
		of := sum.ByRevision[hash]
		c.showReplicaSet(w, revisions[hash], state.Counts{Wanted: of.Placed, Placed: of.Placed, Ready: of.Ready, Available: of.Available}, d)
	}
}

func (c *Cluster) showReplicaSet(w *state.Workload, r catalog.Revision, n state.Counts, d Display) {
	type inputs struct {
		counts   state.Counts
		revision state.Revision
		born     crdt.Stamp
	}
	key := state.MakeKey(state.ReplicaSets, w.Namespace, r.ReplicaSet(w))
	if c.Catalog.UID(key) != (crdt.UID{}) || !d.Outdated(key, inputs{n, r.Revision, r.Born}) { // the first: it is stored, since it was orphaned
		return
	}
	face, err := state.ReplicaSetFace(w, &r.Revision, n)
	if err != nil {
		c.Env.Warn(w.Key, "InvalidTemplate", "%v", err)
		return
	}
	d.Publish(key, face, 0)
}
