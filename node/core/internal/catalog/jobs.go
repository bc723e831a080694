package catalog

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// jobTimes say since when this node knows what it knows of Jobs. Nothing of it
// outlives a boot: then all waits begin anew, and a deadline at what was noted.
type jobTimes map[crdt.UID]*JobTimes

// JobTimes are those of one Job.
type JobTimes struct {
	Failed   map[state.SlotIndex]Failure // by slot
	Elapsed  time.Duration               // that was noted
	Since    step.Instant                // when it was, or the Job became active; 0: it is not
	Finished step.Instant                // 0: it has not
}

// Failure is the last failure of a slot, and how many there were.
type Failure struct {
	Times int
	At    step.Instant
}

// follow notes what is new about a workload, if it is a Job. before is the UID of what
// bore its name until now.
func (t jobTimes) follow(before crdt.UID, w *state.Workload, now step.Instant) {
	if w == nil || w.UID != before {
		delete(t, before)
	}
	if w == nil || w.Job == nil {
		return
	}
	j, seen := w.Job, t[w.UID]
	if seen == nil {
		seen = &JobTimes{Failed: map[state.SlotIndex]Failure{}}
		t[w.UID] = seen
	}
	for i := range state.SlotIndex(w.Replicas) {
		if _, n := j.Retry(i); n > seen.Failed[i].Times {
			seen.Failed[i] = Failure{n, now}
		}
	}
	active := j.State == state.JobOpen && !j.Suspended
	switch {
	case !active:
		seen.Since = 0
	case seen.Since == 0 || j.Elapsed > seen.Elapsed:
		seen.Elapsed, seen.Since = j.Elapsed, max(now, 1)
	}
	if j.State == state.JobOpen {
		seen.Finished = 0
	} else if seen.Finished == 0 {
		seen.Finished = max(now, 1)
	}
}

// JobTimes says since when this node has known of a Job's failures, progress and end.
func (c *Catalog) JobTimes(uid crdt.UID) *JobTimes { return c.jobs[uid] }

// owned is what goes with an owner: a Job of a CronJob.
type owned struct {
	owner state.Key
	birth crdt.Dot   // of the owner
	born  crdt.Stamp // of the Job
}

// CronJob finds a CronJob; nil if there is none.
func (c *Catalog) CronJob(uid crdt.UID) *state.CronJob { return c.crons[uid] }

// CronJobs are all CronJobs.
func (c *Catalog) CronJobs() map[crdt.UID]*state.CronJob { return c.crons }

func (c *Catalog) readCronJob(key state.Key, rec *crdt.Record) error {
	c.env.Clocks.Doubt() // nobody has kept time while there were none
	j, err := state.DecodeCronJob(key, rec)
	if err != nil {
		return err
	}
	if j == nil {
		c.rebind(key, rec, crdt.UID{})
		return nil
	}
	c.rebind(key, rec, j.ObjectUID)
	delete(c.retired, j.UID)
	c.crons[j.UID], c.byKey[key] = j, j.UID
	c.env.Journal.NoteWorkload(step.WorkloadChanged, j.UID)
	return nil
}

// ownJob notes with which CronJob a Job goes, and has that one looked at.
func (c *Catalog) ownJob(w *state.Workload, born crdt.Stamp) {
	if w.Job == nil || w.Job.Owner == nil {
		return
	}
	o := w.Job.Owner
	step.SetIn(c.owned, o.UID, w.UID, owned{o.Key, o.Birth, born})
	c.env.Journal.NoteWorkload(step.WorkloadChanged, o.UID)
}

// disownJob forgets it.
func (c *Catalog) disownJob(uid crdt.UID) {
	w := c.workloads[uid]
	if w == nil || w.Job == nil || w.Job.Owner == nil {
		return
	}
	step.DeleteIn(c.owned, w.Job.Owner.UID, uid)
	c.env.Journal.NoteWorkload(step.WorkloadChanged, w.Job.Owner.UID)
}

// JobsOf lists the Jobs that go with a CronJob, the first born first.
func (c *Catalog) JobsOf(cron crdt.UID) []*state.Workload {
	set := c.owned[cron]
	uids := slices.SortedFunc(maps.Keys(set), func(a, b crdt.UID) int {
		return cmp.Or(set[a].born.Compare(set[b].born), a.Compare(b))
	})
	jobs := make([]*state.Workload, 0, len(uids))
	for _, uid := range uids {
		if w := c.workloads[uid]; w != nil {
			jobs = append(jobs, w)
		}
	}
	return jobs
}
