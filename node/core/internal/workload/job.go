package workload

import (
	"fmt"
	"strconv"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// job runs each of its slots to completion, and retries failures.
type job struct{ replicaSet }

// The back-off of Kubernetes' Job controller, per slot.
const (
	jobBackoffFirst = 10 * time.Second
	jobBackoffMax   = 6 * time.Minute
	// elapsedShare is how much of a deadline passes between two notes of how much has:
	// at most that is forgotten when the node that counts is lost.
	// Elapsed time is recorded rather than a timestamp, so that neither a wrong clock
	// nor a reboot resets the deadline.
	elapsedShare = 16
)

func (job) Traits() Traits { return Traits{Finite: true, Coupled: true} }

// PodName is <job>-<5 characters>, with the index between them if the Job has some.
func (job) PodName(w *state.Workload, slot state.SlotID, _ string, run state.RunID) string {
	if w.Job.Indexed {
		return state.PodName(w.Name+"-"+strconv.FormatInt(int64(slot.Index), 10), run)
	}
	return state.PodName(w.Name, run)
}

// Advance starts new runs after failures, keeps the deadline, and deletes the Job after its TTL.
func (job) Advance(c *Cluster, _ *scheduler.View, w *state.Workload, slots []state.Slot, placed *scheduler.Plan) (actions []step.Action) {
	seen, j := c.Catalog.JobTimes(w.UID), w.Job
	later := func(at step.Instant) bool {
		if at > c.Env.Now {
			placed.Again = step.Sooner(placed.Again, at)
		}
		return at > c.Env.Now
	}
	switch {
	case w.Deleting, j.State != state.JobOpen && (j.TTL == nil || later(seen.Finished+*j.TTL)):
		return nil
	case j.State != state.JobOpen:
		why := fmt.Sprintf("deleting the Job %v after it finished (ttlSecondsAfterFinished)", *j.TTL)
		return []step.Action{gc.DeleteObject{Key: w.Key, How: state.Background, Event: step.Fact{About: w.Key, Reason: "TTLExpired", Message: why}}}
	}
	for i := range slots {
		s := &slots[i]
		if s.Home.Node == "" || !Spent(w, s) {
			continue
		}
		nonce, failures := j.Retry(s.ID.Index)
		wait := min(jobBackoffFirst<<min(max(failures-1, 0), 10), jobBackoffMax)
		if !later(seen.Failed[s.ID.Index].At + wait) {
			actions = append(actions, setRun(w, s, state.Run{Revision: s.Run.Revision, Nonce: nonce}))
		}
	}
	// Only time in which some node was there to count it goes towards the deadline. So no clock
	// decides, and a cluster that is off does not use it up.
	switch {
	case j.Deadline <= 0 || seen.Since == 0:
	case !later(seen.Since + j.Deadline - seen.Elapsed):
		actions = append(actions, expireJob{w})
	case !later(seen.Since + max(j.Deadline/elapsedShare, time.Second)):
		actions = append(actions, noteElapsed{w, int64((seen.Elapsed + c.Env.Now - seen.Since) / time.Second)})
	}
	return actions
}

type expireJob struct{ job *state.Workload }

func (a expireJob) String() string { return "deadline of " + string(a.job.Key) }

func (a expireJob) Apply(env *step.Env) error {
	env.Warn(a.job.Key, "DeadlineExceeded", "the Job was active for longer than %v", a.job.Job.Deadline)
	return env.Set(a.job.Key, a.job.ObjectUID, map[string][]byte{state.JobExpired: state.EncodeRegister(true)})
}

type noteElapsed struct {
	job     *state.Workload
	seconds int64
}

func (a noteElapsed) String() string { return fmt.Sprintf("%s active for %ds", a.job.Key, a.seconds) }

func (a noteElapsed) Apply(env *step.Env) error {
	return env.SetRanked(a.job.Key, a.job.ObjectUID, state.JobElapsed, uint64(a.seconds), state.EncodeRegister(a.seconds))
}

func (job) Evicted(c *Cluster, w *state.Workload, slot *state.Slot, run state.RunID, why string) map[string][]byte {
	return cutShort(c, w, slot, run, state.Attempt{Evicted: why})
}

// cutShort gives the register of an attempt that has not ended by itself.
func cutShort(c *Cluster, w *state.Workload, slot *state.Slot, run state.RunID, a state.Attempt) map[string][]byte {
	a.Node, a.Nonce, a.Finished, a.Action = c.Env.Node, slot.Run.Nonce, c.Env.Timestamp(), w.Job.Policy.Action(nil, a.Evicted != state.PastDeadline)
	return map[string][]byte{state.AttemptPath(slot.ID.Index, run): state.EncodeRegister(a)}
}

// Spent reports whether the present run of a slot has ended for good, which only a Job's does.
func Spent(w *state.Workload, s *state.Slot) bool {
	return w.Job != nil && w.Job.Spent(s.ID.Index, s.Run.Nonce)
}

// Ended reports whether the end of a run is recorded, which only a Job's is. w may be nil.
func Ended(w *state.Workload, run state.RunID) bool {
	return w != nil && w.Job != nil && w.Job.Ended(run) != nil
}

// withheld is what may be told of a run of a Job: that and how it has ended is what
// is written down of it.
func withheld(w *state.Workload, r *state.RunStatus) *state.RunStatus {
	if w.Job == nil {
		return r
	}
	told := *r
	switch a := w.Job.Ended(r.Run); {
	case a != nil && a.OK:
		told.Phase = state.Succeeded
	case a != nil:
		told.Phase = state.Failed
	case r.Phase == state.Succeeded || r.Phase == state.Failed:
		told.Phase = state.Running
	}
	return &told
}

func (k job) Show(c *Cluster, view *scheduler.View, w *state.Workload, _ *Summary, d Display) {
	var n state.JobCounts
	for _, s := range k.Slots(c, view, w) {
		if s.Home.Node != "" && !Spent(w, &s) {
			n.Active++
			n.Ready += step.Count(c.Statuses.SlotReady(&s, s.Run.Revision))
		}
	}
	showAs(c, d, w, n, state.JobFace)
}
