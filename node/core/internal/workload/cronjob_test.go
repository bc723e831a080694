package workload_test

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
)

// The edit must say itself from when it counts. Left to the next plan, a new schedule would miss
// what is due in between, and a longer deadline would bring back a time that was given up.
func TestAnEditOfACronJobCountsFromTheEdit(t *testing.T) {
	const cron = `spec: {schedule: "2 1 * * *", startingDeadlineSeconds: 90,
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: app}]}}}}}`
	for _, test := range []struct {
		name  string
		spec  map[string]any // as edited at 01:04:30, and planned at 01:05:30
		older bool           // the edit does not say from when it counts
		jobs  int
	}{
		{"to a time that has passed", map[string]any{"schedule": "4 1 * * *"}, false, 0},
		{"to a time that has passed, by an older holon", map[string]any{"schedule": "4 1 * * *"}, true, 0},
		{"to a time before the next plan", map[string]any{"schedule": "5 1 * * *"}, false, 1},
		{"to a longer deadline", map[string]any{"startingDeadlineSeconds": int64(600)}, false, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			n, key := parttest.New(t, 1), parttest.Key(state.CronJobs, "tick")
			n.Env.Clocks.HearOwn(time.Date(2026, 1, 1, 1, 0, 30, 0, time.UTC).UnixMilli(), n.Env.Now)
			uid := n.Apply(key, cron)
			plan := func(after time.Duration) {
				n.Settle(after)
				actions, _ := n.Cluster.PlanCron(n.Catalog.CronJob(uid))
				n.Do(actions)
			}
			plan(0)
			plan(4 * time.Minute) // too late for 01:02

			delta, err := n.Env.Kinds.Of(key).Flatten(map[string]any{"spec": test.spec})
			if err != nil {
				t.Fatal(err)
			}
			if !test.older {
				n.Cluster.DueFromNow(key, n.Env.Records.Record(key).Live(), delta)
			}
			if err := n.Env.Set(key, uid, delta); err != nil {
				t.Fatal(err)
			}
			plan(time.Minute)
			if jobs := n.Catalog.JobsOf(uid); len(jobs) != test.jobs {
				t.Errorf("it has made %d Jobs, want %d", len(jobs), test.jobs)
			}
		})
	}
}
