package core

import (
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
)

// The makings of what is shown of workloads and their revisions.
type (
	madeDeployment struct {
		workload *state.Workload
		rollout  state.Rollout
		token    uint64
	}
	madeReplicas struct {
		workload *state.Workload
		counts   state.Counts
		token    uint64
	}
	madeSet struct {
		counts   state.Counts
		revision state.Revision
		born     crdt.Stamp
	}
	madeStatefulSet struct {
		workload *state.Workload
		counts   state.SetCounts
		token    uint64
	}
	madeDaemonSet struct {
		workload *state.Workload
		counts   state.DaemonCounts
		token    uint64
	}
	madeRevision struct {
		revision state.Revision
		born     crdt.Stamp
		owner    crdt.UID
	}
)

func (c *Core) deriveDeployment(w *state.Workload, sh *sheet, shown map[state.Key]bool) {
	t := &sh.total
	total := state.Counts{Wanted: w.Replicas, Placed: t.placed, Ready: t.eitherReady, Available: t.eitherAvailable, Updated: t.updated}
	now := state.Rollout{Counts: total, Number: c.index.revisions[w.UID][w.Revision].Number, Stalled: c.stalled(w, total)}
	token := c.replica.Stored(w.Key).Token()
	shown[w.Key] = true
	if !c.derived.shownAs(w.Key, madeDeployment{w, now, token}) {
		c.publish(w.Key, state.DeploymentFace(w, now), token)
	}
	for _, hash := range slices.Sorted(maps.Keys(c.index.revisions[w.UID])) {
		of := sh.byRevision[hash]
		n := state.Counts{Wanted: of.placed, Placed: of.placed, Ready: of.ready, Available: of.available}
		c.deriveReplicaSet(w, c.index.revisions[w.UID][hash], n, shown)
	}
}

// stalled reports whether the rollout of a Deployment has got no further for longer than it
// allows.
func (c *Core) stalled(w *state.Workload, n state.Counts) bool {
	next, due := c.derived.progress[w.UID].Follow(w, n, c.now)
	c.derived.progress[w.UID] = next
	switch {
	case due == 0:
		return false
	case c.now >= due:
		return true
	}
	c.sched.alarms.set(w.UID, due)
	c.sched.again(due)
	c.wake(due)
	return false
}

func (c *Core) deriveReplicas(w *state.Workload, t *tally, shown map[state.Key]bool) {
	n := state.Counts{Placed: t.placed, Ready: t.ready, Available: t.available}
	token := c.replica.Stored(w.Key).Token()
	shown[w.Key] = true
	if !c.derived.shownAs(w.Key, madeReplicas{w, n, token}) {
		c.publish(w.Key, state.ReplicasFace(w, n), token)
	}
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

func (c *Core) deriveReplicaSet(w *state.Workload, r revision, n state.Counts, shown map[state.Key]bool) {
	key := state.MakeKey(state.ReplicaSets, w.Namespace, state.ReplicaSetName(w, r.Hash))
	shown[key] = true
	if c.derived.shownAs(key, madeSet{n, r.Revision, r.born}) {
		return
	}
	face, err := state.ReplicaSetFace(w, &r.Revision, n)
	if err != nil {
		c.fact(true, w.Key, "InvalidTemplate", "%v", err)
		return
	}
	c.publish(key, face, 0)
}

func (c *Core) deriveSet(w *state.Workload, shown map[state.Key]bool) {
	n := state.SetCounts{CurrentRevision: c.currentRevision(w)}
	for _, s := range c.wanted(w) {
		if s.Home.Node == "" {
			continue
		}
		n.Placed++
		n.Ready += count(c.slotReady(&s, s.Run.Revision))
		n.Available += count(c.slotAvailable(&s, s.Run.Revision))
		n.Updated += count(s.Run.Revision == w.Revision)
		n.Current += count(s.Run.Revision == n.CurrentRevision)
	}
	n.Placed += c.excess(w)
	token := c.replica.Stored(w.Key).Token()
	shown[w.Key] = true
	if !c.derived.shownAs(w.Key, madeStatefulSet{w, n, token}) {
		c.publish(w.Key, state.StatefulSetFace(w, n), token)
	}
	c.deriveRevisions(w, shown)
}

// excess counts the slots that are not wanted any more and that some node in sight
// still has.
func (c *Core) excess(w *state.Workload) int {
	slots := map[state.SlotIndex]bool{}
	for node, runs := range c.status.runs[w.UID] {
		for _, r := range runs {
			if c.live(node) && !c.wants(w, r.Slot.Index) {
				slots[r.Slot.Index] = true
			}
		}
	}
	return len(slots)
}

func (c *Core) deriveDaemon(w *state.Workload, t *tally, shown map[state.Key]bool) {
	n := state.DaemonCounts{Misplaced: t.excess}
	n.Wanted, n.Placed, n.Ready, n.Available, n.Updated = t.wanted, t.placed, t.eitherReady, t.eitherAvailable, t.updated
	token := c.replica.Stored(w.Key).Token()
	shown[w.Key] = true
	if !c.derived.shownAs(w.Key, madeDaemonSet{w, n, token}) {
		c.publish(w.Key, state.DaemonSetFace(w, n), token)
	}
	c.deriveRevisions(w, shown)
}

// deriveRevisions shows the templates of a workload as ControllerRevisions.
func (c *Core) deriveRevisions(w *state.Workload, shown map[state.Key]bool) {
	for _, hash := range slices.Sorted(maps.Keys(c.index.revisions[w.UID])) {
		r := c.index.revisions[w.UID][hash]
		key := state.MakeKey(state.ControllerRevisions, w.Namespace, state.RevisionName(w, hash))
		shown[key] = true
		if c.derived.shownAs(key, madeRevision{r.Revision, r.born, w.ObjectUID}) {
			continue
		}
		face, err := state.ControllerRevisionFace(w, &r.Revision)
		if err != nil {
			c.fact(true, w.Key, "InvalidTemplate", "%v", err)
			continue
		}
		c.publish(key, face, 0)
	}
}
