package workload

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/step"
)

// A CronJob has Jobs instead of slots, so it is no Kind.

const (
	// aheadMax is how far what was scheduled last may lie ahead of cluster time: that
	// differs a little from node to node. Beyond, whoever wrote it had a wrong one.
	aheadMax = 30 * time.Second
	// missedMax bounds how many missed times are counted; Kubernetes stops there, too.
	missedMax = 100
)

// CronOf finds the CronJob that a new Job names as its controller, as kubectl create job --from
// does; nil if there is none.
func (c *Cluster) CronOf(key state.Key, registers map[string][]byte) *state.CronJob {
	resource, namespace, _ := key.Split()
	if resource != state.Jobs {
		return nil
	}
	name, uid := state.CronNamed(registers)
	j := c.Catalog.CronJob(c.Catalog.UID(state.MakeKey(state.CronJobs, namespace, name)))
	if j == nil || j.ObjectUID.String() != uid {
		return nil
	}
	return j
}

// timeOfDay is cluster time as CronJobs go by it; false if there is none.
func (c *Cluster) timeOfDay() (time.Time, bool) { return c.Env.Clocks.Kept().At(c.Env.Now) }

// PlanCron says what a CronJob needs now, and when it has to be planned again; 0: not by time alone.
func (c *Cluster) PlanCron(j *state.CronJob) (actions []step.Action, again step.Instant) {
	jobs := c.Catalog.JobsOf(j.UID)
	actions = c.cronHistory(j, jobs)
	now, ok := c.timeOfDay()
	if !ok || j.Suspended || j.Deleting {
		return actions, 0
	}
	since := time.Unix(j.Scheduled.Since*60, 0)
	never := now.UnixMilli() >= clock.First && since.UnixMilli() < clock.First // noted by a clock that was never set
	if j.Scheduled.Since == 0 || never || since.Sub(now) > aheadMax {
		return append(actions, cronBegins(j, now)), 0
	}
	if next, ok := j.Schedule.Next(now); ok {
		again = c.Env.Now + next.Sub(now)
	}
	due, ok := j.Schedule.Last(since, now)
	if !ok || j.StartingDeadline > 0 && now.Sub(due) > j.StartingDeadline {
		return actions, again
	}
	if j.AtMostOnce && !c.Votes.View().InReach { // its Job could not start here, and would clash with that of the other side
		return actions, again
	}
	return append(actions, c.cronRun(j, jobs, due)...), again
}

// cronBegins skips what was due until now: the CronJob is new, or somebody with a wrong
// clock has moved it into the future.
func cronBegins(j *state.CronJob, now time.Time) step.Action {
	to := state.Scheduled{Since: now.Unix() / 60, Last: j.Scheduled.Last}
	if to.Last > to.Since {
		to.Last = 0
	}
	return markScheduled{cron: j, to: to}
}

// DueFromNow adds to an edit of a CronJob that it makes no time due that has passed: none of
// a new schedule, and none that was given up by the deadline of before. One write says both,
// so that whoever wins a conflict about the schedule has said since when, and an earlier
// holon that plans it understands.
func (c *Cluster) DueFromNow(key state.Key, live *crdt.Object, delta map[string][]byte) {
	j := c.Catalog.CronJob(c.Catalog.UID(key))
	if j == nil {
		return
	}
	_, after, err := state.Preview(live, delta)
	var next batchv1.CronJob
	if err != nil || state.Convert(after, &next) != nil {
		return // what makes no sense is judged elsewhere
	}
	now, known := c.timeOfDay()
	to, deadline := j.Scheduled, state.DeadlineOf(&next)
	switch to.For = state.TimingOf(&next); {
	case to.For != j.Timing && known:
		to.Since = now.Unix() / 60
	case to.For != j.Timing:
		to.Since = 0 // it begins when there is a time of day
	case known && to.Since > 0 && j.StartingDeadline > 0 && (deadline == 0 || deadline > j.StartingDeadline):
		to.Since = max(to.Since, now.Add(-j.StartingDeadline).Unix()/60)
	}
	if to != j.Scheduled {
		delta[state.CronScheduled] = state.EncodeRegister(to)
	}
}

// cronRun creates the Job that is due, unless that was done, and notes it.
func (c *Cluster) cronRun(j *state.CronJob, jobs []*state.Workload, due time.Time) []step.Action {
	minute := due.Unix() / 60
	create := createJob{mark: markScheduled{cron: j, to: state.Scheduled{Since: minute, Last: minute}}, due: due}
	if create.key, create.registers, create.invalid = j.JobAt(due); create.invalid != nil {
		return []step.Action{create}
	}
	if c.Env.Ablate == step.CronRule {
		create.key += state.Key("-" + c.Env.Node)
	}
	active := slices.DeleteFunc(jobs, func(w *state.Workload) bool { return w.Job.State != state.JobOpen })
	if len(active) > 0 && j.Concurrency == batchv1.ForbidConcurrent {
		return nil // until one ends; then the last one that was due is made up for
	}
	if rec := c.Env.Records.Record(create.key); rec != nil && len(rec.Objects) > 0 { // there, or deleted since
		if live := rec.Live(); live != nil && live.Registers[state.JobOwner].Value == nil {
			create.mark.foreign = create.key
		}
		return []step.Action{create.mark}
	}
	if j.Concurrency == batchv1.ReplaceConcurrent {
		create.replaces = active
	}
	return []step.Action{create}
}

// markScheduled records up to when a CronJob has been served.
type markScheduled struct {
	cron    *state.CronJob
	to      state.Scheduled
	foreign state.Key // somebody else's Job that has the name of the one that is due
}

// String has no Since, which would change while a standby waits for its turn.
func (a markScheduled) String() string {
	return fmt.Sprintf("mark %s, last run at %d", a.cron.Key, a.to.Last)
}

func (a markScheduled) Apply(env *step.Env) error {
	if a.foreign != "" {
		env.Warn(a.cron.Key, "UnexpectedJob", "%s does not belong to this CronJob but has the name of the job that is due; nothing was started", a.foreign)
	}
	a.to.For = a.cron.Timing
	return env.Set(a.cron.Key, a.cron.ObjectUID, map[string][]byte{state.CronScheduled: state.EncodeRegister(a.to)})
}

type createJob struct {
	mark      markScheduled
	due       time.Time
	key       state.Key
	registers map[string][]byte
	invalid   error // why the CronJob's template gives no Job
	replaces  []*state.Workload
}

// AddsJob reports whether an action of PlanCron leaves one Job more than there was.
func AddsJob(a step.Action) bool {
	create, is := a.(createJob)
	return is && create.invalid == nil && len(create.replaces) == 0
}

func (a createJob) String() string {
	return fmt.Sprintf("run %s at %d", a.mark.cron.Key, a.mark.to.Last)
}

func (a createJob) Apply(env *step.Env) error {
	j := a.mark.cron
	if a.invalid != nil {
		return a.invalid
	}
	for _, w := range a.replaces {
		env.Info(j.Key, "SuccessfulDelete", "deleted job %s to replace it with the next one", w.Name)
		if err := gc.Delete(env, w.Key, state.Background); err != nil {
			return err
		}
	}
	sayMissed(env, j, a.due)
	_, _, name := a.key.Split()
	env.Info(j.Key, "SuccessfulCreate", "created job %s", name)
	if err := env.Create(a.key, "job object", a.registers); err != nil {
		return err
	}
	return a.mark.Apply(env)
}

// sayMissed tells how many times passed while nobody was there to make a Job.
func sayMissed(env *step.Env, j *state.CronJob, due time.Time) {
	missed, at := 0, time.Unix(j.Scheduled.Since*60, 0)
	for ; missed <= missedMax; missed++ {
		next, ok := j.Schedule.Next(at)
		if !ok || !next.Before(due) {
			break
		}
		at = next
	}
	switch {
	case missed > missedMax:
		env.Warn(j.Key, "TooManyMissedTimes", "missed more than %d scheduled times; only the last one is run now", missedMax)
	case missed > 0:
		env.Warn(j.Key, "MissedSchedule", "missed %d scheduled times; only the last one is run now", missed)
	}
}

// cronHistory deletes the first of those Jobs that have ended, beyond as many as are to
// be kept.
func (c *Cluster) cronHistory(j *state.CronJob, jobs []*state.Workload) (actions []step.Action) {
	for ended, most := range map[state.JobState]int{state.JobComplete: j.Succeeded, state.JobFailed: j.Failed} {
		list := slices.DeleteFunc(slices.Clone(jobs), func(w *state.Workload) bool { return w.Job.State != ended || w.Deleting })
		for _, w := range list[:max(len(list)-most, 0)] {
			actions = append(actions, gc.DeleteObject{Key: w.Key, How: state.Background})
		}
	}
	slices.SortFunc(actions, func(a, b step.Action) int { return cmp.Compare(a.String(), b.String()) })
	return actions
}

// ShowCron publishes a CronJob with its status.
func (c *Cluster) ShowCron(j *state.CronJob, d Display) {
	type inputs struct {
		cron         *state.CronJob
		active, last string
		token        uint64
	}
	var active []state.JobRef
	in := inputs{cron: j, token: c.Env.Token(j.Key)}
	for _, w := range c.Catalog.JobsOf(j.UID) {
		ref := state.RefOf(w)
		in.last = max(in.last, ref.Succeeded)
		if w.Job.State == state.JobOpen {
			active = append(active, ref)
			in.active += ref.UID.String()
		}
	}
	if d.Outdated(j.Key, in) {
		d.Publish(j.Key, state.CronJobFace(j, active, in.last), in.token)
	}
}
