package metrics

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/internal/monitor/usage"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/node/internal/volume/gauge"
	"holon/runtime"
)

// sampler is a runtime with the pod of exporter, twice, as when one run replaces another.
type sampler struct{ runtime.Runtime }

func (sampler) Sample(details bool) []runtime.PodUsage {
	u := runtime.PodUsage{ID: "run", Containers: []runtime.ContainerUsage{{Name: "app", CPU: 1500e6, Memory: 4096}}}
	if details {
		u.Containers[0].Group = &runtime.GroupUsage{Path: "/libpod-abc", Memory: 8192, RSS: 2048, Periods: 10, ThrottledPeriods: 4, Throttled: 5e8}
		u.Links = []runtime.LinkUsage{{Name: "eth0", Received: runtime.Traffic{Bytes: 700}, Sent: runtime.Traffic{Bytes: 900}}}
	}
	return []runtime.PodUsage{u, {ID: "next", Containers: u.Containers}}
}

func exporter(t *testing.T) *Exporter {
	type object = map[string]any
	c := cache.New(1, 0, nil)
	err := c.Apply([]cache.Object{
		{Key: cache.Key{Resource: state.Pods, Namespace: "shop", Name: "web-0"}, Source: cache.Decoded{
			"spec":   object{"containers": []any{object{"name": "app", "resources": object{"limits": object{"cpu": "500m", "memory": "1Ki"}}}}},
			"status": object{"phase": "Running", "conditions": []any{object{"type": "Ready", "status": "True"}}},
		}},
		{Key: cache.Key{Resource: state.BackupTargets, Name: "nas"}, Source: cache.Decoded{"status": object{
			"objects": object{"phase": state.BackupCurrent, "lastGood": object{"time": "1970-01-01T00:10:00Z"}},
			"claims":  []any{object{"namespace": "shop", "name": "db", "phase": state.BackupFailed}, object{"namespace": "shop", "name": "tmp", "phase": state.BackupExcluded}},
		}}},
		{Key: cache.Key{Resource: state.AddressPools, Name: "lan"}, Source: cache.Decoded{"status": object{
			"addresses": []any{object{"address": "192.0.2.1", "node": "n1"}, object{"address": "192.0.2.2"}},
		}}},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	pod := runtime.Status{ID: "run", Namespace: "shop", Name: "web-0", Containers: []runtime.ContainerStatus{
		{Name: "app", ID: "abc", Image: "web:\"1\"\n", State: runtime.Running, StartedAt: time.Unix(500, 0)},
	}}
	next := pod
	next.ID = "next"
	pods := func() []runtime.Status { return []runtime.Status{pod, next} }
	volume := core.ReplicatedVolume{Claim: state.MakeKey(state.Claims, "shop", "db"), Health: core.VolumeDegraded, Images: []core.VolumeImage{
		{ImageCopy: state.ImageCopy{Node: "n1", State: state.ReplicaPrimary}}, {ImageCopy: state.ImageCopy{Node: "n2", State: state.ReplicaBehind, Lag: 4096}},
	}}
	volume.Policy.Copies = 2
	members := func() *core.View {
		return &core.View{Members: []core.MemberView{{Name: "n1", State: "alive"}, {Name: "n2", State: "unreachable"}, {Name: "n3", State: "left"}}, Replicated: []core.ReplicatedVolume{volume}}
	}
	now, log := func() core.Instant { return 0 }, slog.New(slog.DiscardHandler)
	mesh := peers.New(peers.Config{Node: "n1", Now: now, View: members})
	spare := core.Spare{Memory: core.Gauge{Free: 1000, Total: 3000}, Disks: []core.Gauge{{Free: 5, Total: 50}}}
	return New(Config{
		Node: "n1", Log: log, View: members, Host: func() core.Host { return core.Host{Spare: spare} }, Pods: pods, Cache: c, Peers: mesh,
		Fleet: func() *state.Fleet {
			return &state.Fleet{Sites: []state.FleetSite{{Name: "shop17", State: state.SiteSilent}}}
		},
		Problems: func() []view.Problem { return []view.Problem{{Severity: view.Warning, Reason: "NodeUnreachable"}} },
		Volumes: func() []gauge.Volume {
			return []gauge.Volume{{Namespace: "shop", Claim: "db", Reading: gauge.Reading{Capacity: 90, Used: 80, Inodes: 7, InodesFree: 2}, Flaw: disk.Flaw{Kind: disk.Full}}}
		},
		DiskError: func() string { return "" },
		Usage: usage.New(usage.Config{
			Node: "n1", DataDir: t.TempDir(), Log: log, Now: now, ClusterTime: func() (time.Time, bool) { return time.Time{}, false },
			Machine: func() (host.HostUsage, error) { return host.HostUsage{CPU: time.Minute}, nil }, Spare: func() core.Spare { return spare },
			Pods: pods, Runtime: sampler{}, Cache: c, Peers: mesh,
		}),
	})
}

func scrape(t *testing.T, e *Exporter, page string) string {
	t.Helper()
	text, err := e.Metrics(t.Context(), "n1", page)
	if err != nil {
		t.Fatal(err)
	}
	problems, err := promlint.New(bytes.NewReader(text)).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("%s: %v, %v", page, problems, err)
	}
	return string(text)
}

func TestThePages(t *testing.T) {
	e := exporter(t)
	if e.CountCommit(5, time.Second, nil); e.Scraped() {
		t.Error("it counts before the first scrape")
	}
	scrape(t, e, holonv1.OwnMetrics)
	e.CountCommit(2, time.Second, nil)
	e.CountCommit(2, time.Second, errors.New("full"))
	e.CountRequest(holonv1.CountedRequest{Verb: "WATCH", Version: "v1", Resource: "pods", Code: 200, Lasts: true}, time.Hour)
	const db = `namespace="shop",persistentvolumeclaim="db"`
	const app = `id="/libpod-abc",image="web:\"1\"\n",name="abc",namespace="shop",pod="web-0"}`
	for page, want := range map[string][]string{
		holonv1.OwnMetrics: {
			`holon_members{state="unreachable"} 1`, `holon_members{state="suspect"} 0`, `holon_member_reachable{member="n2"} 0`, `holon_majority 0`,
			`holon_problems{severity="critical"} 0`, `holon_problems_by_reason{reason="NodeUnreachable",severity="warning"} 1`,
			`holon_pods{phase="Running"} 1`, `holon_pods_ready 1`, `kubelet_running_containers{container_state="running"} 2`,
			`holon_backup_last_success_timestamp_seconds{namespace="",persistentvolumeclaim="",target="nas"} 600`,
			`holon_backup_failing{namespace="shop",persistentvolumeclaim="db",target="nas"} 1`,
			`holon_floating_address_held{address="192.0.2.2",holder="",pool="lan"} 0`, `holon_filesystem_avail_bytes{use="images"} 5`,
			`holon_volume_health{health="Degraded",` + db + `} 1`, `holon_volume_health{health="NeedsPromotion",` + db + `} 0`,
			`holon_volume_copies_wanted{` + db + `} 2`, `holon_volume_copies_in_step{` + db + `} 1`,
			`holon_volume_copy_state{member="n2",` + db + `,state="Behind"} 1`, `holon_volume_copy_lag_bytes{member="n2",` + db + `} 4096`,
			`kubelet_volume_stats_capacity_bytes{` + db + `} 90`, `kubelet_volume_stats_available_bytes{` + db + `} 0`,
			`kubelet_volume_stats_inodes_used{` + db + `} 5`, `kubelet_volume_stats_health_status_abnormal{` + db + `} 1`,
			`holon_sites{state="silent"} 1`, `holon_sites{state="failed"} 0`, `holon_site_state{site="shop17",state="silent"} 1`,
			`holon_record_changes_total 2`, `holon_disk_commit_failures_total 1`, `holon_disk_commit_duration_seconds_count 1`,
			`apiserver_request_total{code="200",group="",resource="pods",subresource="",verb="WATCH",version="v1"} 1`,
			`# TYPE go_goroutines gauge`, `# TYPE process_resident_memory_bytes gauge`,
		},
		holonv1.ResourceMetrics: {
			`node_cpu_usage_seconds_total 60`, `node_memory_working_set_bytes 2000`, `pod_cpu_usage_seconds_total{namespace="shop",pod="web-0"} 1.5`,
			`container_memory_working_set_bytes{container="app",namespace="shop",pod="web-0"} 4096`, `resource_scrape_error 0`,
		},
		holonv1.CAdvisorMetrics: {
			`container_cpu_usage_seconds_total{container="app",cpu="total",` + app + ` 1.5`, `container_memory_rss{container="app",` + app + ` 2048`,
			`container_spec_cpu_quota{container="app",` + app + ` 50000`, `container_spec_memory_limit_bytes{container="app",` + app + ` 1024`,
			`container_cpu_cfs_throttled_seconds_total{container="app",` + app + ` 0.5`, `machine_memory_bytes 3000`,
			`container_memory_working_set_bytes{container="",id="/",image="",name="",namespace="",pod=""} 2000`,
			`container_network_transmit_bytes_total{container="",id="/run",image="pause",interface="eth0",name="run",namespace="shop",pod="web-0"} 900`,
		},
	} {
		text := scrape(t, e, page)
		lines := strings.Split(text, "\n")
		for _, line := range want {
			if !slices.Contains(lines, line) {
				t.Errorf("%s lacks %s", page, line)
			}
		}
		for _, unwanted := range []string{`"n3"`, `"tmp"`, "apiserver_request_duration_seconds"} {
			if strings.Contains(text, unwanted) {
				t.Errorf("%s has %s", page, unwanted)
			}
		}
	}
	if _, err := e.Metrics(t.Context(), "n2", holonv1.OwnMetrics); !errors.Is(err, holonv1.ErrUnreachable) {
		t.Errorf("of a node out of reach: %v", err)
	}
}

func TestTheSeriesOfRequestsAreBounded(t *testing.T) {
	e := exporter(t)
	scrape(t, e, holonv1.OwnMetrics)
	for i := range 2 * requestKindsMax {
		e.CountRequest(holonv1.CountedRequest{Verb: "GET", Resource: fmt.Sprint("r", i), Code: 200}, 0)
	}
	text := scrape(t, e, holonv1.OwnMetrics)
	if n := strings.Count(text, "\napiserver_request_total{"); n != requestKindsMax+1 || !strings.Contains(text, fmt.Sprint(`"other",subresource="",verb="GET",version=""} `, requestKindsMax)) {
		t.Errorf("%d series", n)
	}
}
