package backup

import (
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// A node begins one backup at a time. But a backup can wait an hour for a hook, and minutes for its pods, which whoever
// writes a pod decides. So once all backups are waiting like that, one of another namespace begins beside them.

const (
	// slowAfter is how long a backup waits for its pods or hooks before others stop waiting for it.
	slowAfter = 10 * time.Second
	// jobsMax bounds the backups under way, since each keeps the index of its repository in memory.
	jobsMax = 8
)

// awaitsPods reports whether a job can only go on when a hook ends, or a pod starts or stops.
func (j *job) awaitsPods() bool {
	return j.phase == tellingBefore || j.phase == tellingAfter || j.phase == capturing && j.ordered == 0
}

// busy reports whether no backup may begin now.
func (c *Controller) busy() bool {
	return len(c.jobs) >= jobsMax || slices.ContainsFunc(c.jobs, func(j *job) bool { return !j.awaitsPods() || c.env.Now < j.since+slowAfter })
}

// watchSlow asks for a look when a job will have become slow.
func (c *Controller) watchSlow() {
	for _, j := range c.jobs {
		if left := j.since + slowAfter - c.env.Now; j.awaitsPods() && left > 0 {
			c.lookIn(left)
		}
	}
}

// queued reports whether a task has to wait for a job of its own namespace. Two claims may have the same pods, whose
// hooks must not overlap, and one namespace must not take all of jobsMax.
func (c *Controller) queued(t *task) bool {
	return t.claim != nil && slices.ContainsFunc(c.jobs, func(j *job) bool { return j.claim != nil && j.claim.Namespace == t.claim.Namespace })
}

// mayFreeze reports whether it is a job's turn to hold pods still. The runner pauses one claim at a time, and a Thaw thaws all pods.
func (c *Controller) mayFreeze(j *job) bool {
	return !slices.ContainsFunc(c.jobs, func(other *job) bool { return other != j && (other.pauses || other.phase == thawing) })
}

// unmounted reports whether a claim's volume is replicated and cannot be read here yet, as during a failover.
func (c *Controller) unmounted(cl *state.Claim) bool {
	return cl.Replicated() && c.storage.Readable(cl, cl.Binding) != nil
}

// markOf is the key of the diskMark for a claim. Earlier releases had one backup at a time, and used the bare prefix.
func markOf(claim state.Key) string {
	_, namespace, _ := claim.Split()
	return diskMark + "/" + namespace
}

func isMark(key string) bool { return key == diskMark || strings.HasPrefix(key, diskMark+"/") }

// recover thaws what an earlier daemon left frozen, and runs the hooks that it owed. The marks are not trusted to be
// there, since the store may have been lost. Without one and without a target, pods that a person froze are left alone.
func (c *Controller) recover() {
	if c.thawed || len(c.leftOff)+len(c.targets) == 0 || c.env.Ablate == step.ThawRule {
		return
	}
	if c.thawed = true; len(c.leftOff) == 0 {
		c.newJob(task{}, thawing)
	}
	for _, mark := range step.SortedKeys(c.leftOff) {
		j := c.newJob(task{}, thawing)
		j.disturbed, j.mark = true, mark
		if stored := c.storage.Locate(c.leftOff[mark]).Claim; stored != nil && stored.Node == c.env.Node {
			j.claim = &claim{Claim: stored}
		}
	}
}
