package problems

import (
	"cmp"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/internal/shell/object"
)

// failedJobFresh is how long a failed Job that no CronJob repeats is a warning. Then it is a notice until it is deleted.
const failedJobFresh = 24 * time.Hour

type job struct {
	name              string // see nameOf
	cron              string // that made it
	ended, failed     bool
	why               string
	created, finished time.Time
}

func jobOf(o cache.Object) job {
	value := o.Value()
	j := job{created: timeOf(cache.MetaString(value, "creationTimestamp"))}
	meta, _ := value["metadata"].(map[string]any)
	for _, owner := range object.List(meta["ownerReferences"]) {
		if owner["kind"] == "CronJob" {
			j.cron, _ = owner["name"].(string)
		}
	}
	status, _ := value["status"].(map[string]any)
	for _, c := range object.List(status["conditions"]) {
		if c["status"] != "True" || c["type"] != "Complete" && c["type"] != "Failed" {
			continue
		}
		at, _ := c["lastTransitionTime"].(string)
		j.ended, j.finished = true, timeOf(at)
		if c["type"] == "Failed" && meta["deletionTimestamp"] == nil {
			j.failed, j.name = true, nameOf(view.RefOf(o.Key), value)
			j.why, _ = c["message"].(string)
		}
	}
	return j
}

// failedJobs lists those that have failed, but of a CronJob only the last that has ended.
func failedJobs(in *Input) (list []view.Problem) {
	jobs := in.finder.jobs.of(in.Cache, state.Jobs, jobOf)
	var failed []*item[job]
	lastRuns := map[cache.Key]*item[job]{}
	for i := range jobs {
		switch j := &jobs[i]; {
		case j.summary.cron != "" && j.summary.ended:
			cron := cache.Key{Resource: state.CronJobs, Namespace: j.Namespace, Name: j.summary.cron}
			if last := lastRuns[cron]; last == nil || !j.summary.created.Before(last.summary.created) {
				lastRuns[cron] = j
			}
		case j.summary.failed:
			failed = append(failed, j)
		}
	}
	var causes map[state.Key]*flaw
	begin := func(j *item[job]) view.Problem {
		if causes == nil {
			causes = in.lastFailures()
		}
		p := view.Problem{Severity: view.Warning, Cause: sentence(j.summary.why), Since: j.summary.finished, Command: command(j.Namespace, "describe", "job", j.Name)}
		if f := causes[state.MakeKey(state.Jobs, j.Namespace, j.Name)]; f != nil {
			p.Cause, p.Command = f.cause+" "+p.Cause, command(j.Namespace, "logs", "job/"+j.Name)
		}
		return p
	}
	for _, j := range failed {
		p := begin(j)
		p.ID, p.Reason, p.Object, p.Summary = idOf(j.Key), "JobFailed", view.RefOf(j.Key), j.summary.name+" has failed"
		p.Next = "Find the cause. This is listed until you run '" + command(j.Namespace, "delete", "job", j.Name) + "'."
		if in.Reached(cmp.Or(j.summary.finished, j.summary.created).Add(failedJobFresh)) {
			p.Severity = view.Notice
		}
		list = append(list, p)
	}
	for cron, j := range lastRuns {
		if !j.summary.failed {
			continue
		}
		suspended, superseded := in.afterRun(cron, &j.summary)
		if superseded {
			continue
		}
		p := begin(j)
		p.ID, p.Reason, p.Object = idOf(cron), "CronJobFailed", view.RefOf(cron)
		p.Summary = "The last run of CronJob " + cron.Namespace + "/" + cron.Name + " has failed"
		if p.Next = "Find the cause. This is listed until a later run succeeds."; suspended {
			p.Severity = view.Notice
		}
		list = append(list, p)
	}
	return list
}

// afterRun reads from a CronJob what has happened since one of its Jobs. One that keeps no successful Jobs shows only that a
// later one was due; if that fails too, it is listed itself.
func (in *Input) afterRun(cron cache.Key, j *job) (suspended, superseded bool) {
	o := in.Cache.Find(cron)
	if o == nil {
		return false, true
	}
	value := o.Value()
	spec, _ := value["spec"].(map[string]any)
	status, _ := value["status"].(map[string]any)
	due, _ := status["lastScheduleTime"].(string)
	return spec["suspend"] == true, spec["successfulJobsHistoryLimit"] == int64(0) && timeOf(due).After(j.created)
}

// lastFailures has for each Job how its newest failed pod ended.
func (in *Input) lastFailures() map[state.Key]*flaw {
	last := map[state.Key]*flaw{}
	for _, p := range in.pods() {
		if f, of := p.summary.flaw, p.summary.workload; f != nil && f.reason == podFailed && f.cause != "" && (last[of] == nil || f.since.After(last[of].since)) {
			last[of] = f
		}
	}
	return last
}
