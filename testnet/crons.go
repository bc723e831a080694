package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/testnet/check"
)

// cronsFeature: CronJobs go by clocks that may be wrong.
var cronsFeature = feature{
	name: "crons",
	tune: func(h *history) {
		h.slowTo(3 * time.Second)
		h.calmFor(3 * time.Minute)
	},
	rises: []string{"CronRuns", "CronsTimed", "ClocksSet"},
	join: func(w *World) role {
		w.crons.played = true
		w.clocks.tell()
		w.crons.keepHistory()
		return role{operate: w.crons.operate, often: 24, tend: w.crons.begin, await: w.crons.judge}
	},
}

// crons makes them, and judges their Jobs.
type crons struct {
	part
	early map[state.Key]bool // Jobs that were made before the calm
	timed map[crdt.Dot]timed // the writes of schedules
	from  time.Time          // when the calm began
}

// keepHistory has the CronJobs of other features keep their Jobs, by which they are judged.
func (cr *crons) keepHistory() {
	first := cr.w.nodes[0]
	cr.w.Run(time.Second)
	for _, key := range keysOf(first.seen, state.CronJobs) {
		first.put(key, map[string]any{"spec": map[string]any{"successfulJobsHistoryLimit": int64(jobsKept), "failedJobsHistoryLimit": int64(jobsKept)}})
	}
}

// jobsKept is more than a CronJob makes in a history.
const jobsKept = 100

func (cr *crons) begin() { cr.from = cr.w.clocks.calmTime() }

// operate does something to a CronJob, to a Job of one, or to this node's clock.
func (cr *crons) operate(n *Node) {
	name := fmt.Sprintf("t%d", cr.rng.IntN(3))
	key := state.MakeKey(state.CronJobs, "default", name)
	switch k := cr.rng.IntN(10); {
	case k < 4:
		cr.put(n, key)
	case k < 5:
		if n.seen[key].Live() != nil {
			n.put(key, map[string]any{"spec": map[string]any{"suspend": cr.rng.IntN(2) == 0}})
		}
	case k < 6:
		n.remove(key)
	case k < 7:
		for _, key := range slices.Sorted(maps.Keys(n.seen)) {
			if key.Resource() == state.Jobs && cr.rng.IntN(3) == 0 {
				n.remove(key)
				return
			}
		}
	default:
		cr.w.clocks.set(n)
	}
}

func (cr *crons) put(n *Node, key state.Key) {
	rng := cr.rng
	image := []string{"done", "done", "crash"}[rng.IntN(3)]
	spec := map[string]any{
		"schedule": fmt.Sprintf("*/%d * * * *", 1+rng.IntN(2)), "suspend": false, "concurrencyPolicy": []string{"Allow", "Allow", "Forbid", "Replace"}[rng.IntN(4)],
		"successfulJobsHistoryLimit": int64(jobsKept), "failedJobsHistoryLimit": int64(jobsKept),
		"jobTemplate": map[string]any{"spec": map[string]any{"backoffLimit": int64(0), "template": map[string]any{"spec": map[string]any{
			"restartPolicy": "Never", "containers": []any{map[string]any{
				"name": "app", "image": image, "resources": map[string]any{"requests": map[string]any{"cpu": "10m"}},
			}},
		}}}},
	}
	if rng.IntN(2) == 0 {
		spec["startingDeadlineSeconds"] = int64(30)
	}
	n.put(key, map[string]any{"spec": spec})
}

// audit judges a Job that this node has made: its time is due by cluster time in
// this view, and not too late.
func (cr *crons) audit(n *Node, key state.Key) {
	w := cr.w
	job, err := n.workload(key)
	if err != nil || job == nil || job.Job.Owner == nil {
		w.violate("anytime: %s says that it has made %s: %v", n.name, key, err)
		return
	}
	cron, err := state.DecodeCronJob(job.Job.Owner.Key, n.newest[job.Job.Owner.Key])
	if err != nil || cron == nil {
		w.violate("anytime: %s makes %s of no CronJob: %v", n.name, key, err)
		return
	}
	w.Counts.CronRuns++
	if cr.storms() {
		cr.early[key] = true
	}
	due, err := check.DueOf(job)
	if t := cr.timed[n.newest[cron.Key].Live().Registers["/spec/schedule"].Dot]; !t.misled && w.clocks.right(n) {
		if w.Counts.CronsTimed++; due.Before(t.at.Add(-timesApart)) {
			w.violate("anytime: %s makes %s for %v, and its schedule is of %v", n.name, key, due, t.at)
		}
	}
	now, ok := n.core.ClusterTime(w.now)
	next, _ := cron.Schedule.Next(due.Add(-time.Minute))
	switch late := now.Sub(due); {
	case err != nil || !ok || late < -time.Second || !next.Equal(due):
		w.violate("anytime: %s makes %s for %v, by %q, at %v (%v): %v", n.name, key, due, cron.Timing, now, ok, err)
	case cron.StartingDeadline > 0 && late > cron.StartingDeadline+time.Second, cron.Suspended:
		w.violate("anytime: %s makes %s %v late, of at most %v; suspended: %v", n.name, key, late, cron.StartingDeadline, cron.Suspended)
	}
}

// timed is when a schedule was written. Nobody can tell if it was by a wrong clock, or if one
// that goes by such a clock has noted how far the schedule has come.
type timed struct {
	at     time.Time
	misled bool
}

// noteTimes notes when the schedule of a CronJob that this node has stored was written.
func (cr *crons) noteTimes(n *Node, rec *crdt.Record) {
	live := rec.Live()
	if live == nil {
		return
	}
	schedule := live.Registers["/spec/schedule"].Dot
	t, known := cr.timed[schedule]
	if !known {
		t.at = cr.w.clocks.sane()
	}
	t.misled = t.misled || !cr.w.clocks.right(n)
	cr.timed[schedule] = t
}

// judge lets Jobs that were made last end, and judges those of the calm.
func (cr *crons) judge() {
	w := cr.w
	w.clocks.awaitLull()
	w.bad = append(w.bad, check.Crons(w.verdict.replicas(), cr.from.Add(10*time.Second), w.clocks.calmTime().Add(-10*time.Second), cr.early)...)
}
