package plan

import (
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/parttest"
)

// The Jobs of this CronJob never end, so without a quota there is one more each minute.
func TestAQuotaBoundsTheJobsOfACronJob(t *testing.T) {
	n, pl := newPlanner(t, 1)
	n.Env.Clocks.HearOwn(time.Date(2026, 1, 1, 1, 0, 30, 0, time.UTC).UnixMilli(), n.Env.Now)
	cluster, quota, cron := state.MakeKey(state.Namespaces, "", defaults.ClusterRecord), parttest.Key(state.Quotas, "q"), parttest.Key(state.CronJobs, "tick")
	n.Apply(quota, `spec: {hard: {count/jobs.batch: "1"}}`)
	uid := n.Apply(cron, `spec: {schedule: "* * * * *",
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: app}]}}}}}`)
	after := func(minutes int, when string, jobs, troubles int) {
		t.Helper()
		n.Settle(0)
		for range 2 * minutes {
			n.Settle(30 * time.Second)
			pl.Audit(t.Errorf)
		}
		if got := len(n.Catalog.JobsOf(uid)); got != jobs || len(n.Env.Troubles()) != troubles {
			t.Fatalf("%s there are %d Jobs, want %d; the troubles are %v", when, got, jobs, n.Env.Troubles())
		}
	}
	after(2, "before the default is adopted", 2, 0)
	n.Apply(cluster, "metadata: {annotations: {"+defaults.StrictQuotas.Annotation()+": adopted}}")
	after(5, "over the quota", 2, 1)
	if trouble := n.Env.Troubles()[0]; trouble.About != quota || !strings.Contains(trouble.Text, "tick") || n.Facts("FailedCreate") != 1 {
		t.Errorf("it says %+v, and has %d Events", trouble, n.Facts("FailedCreate"))
	}
	n.Apply(quota, `spec: {hard: {count/jobs.batch: "3"}}`)
	after(0, "with room for the one that is due", 3, 1)
	n.Apply(cron, `spec: {concurrencyPolicy: Replace}`)
	after(3, "when each replaces those before it", 1, 0)
}
