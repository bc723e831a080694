package node

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/view"
)

const webUsage = "?workload=deployments.apps/default/web"

func (c adminClient) recorded(query string) (u view.Usage) {
	c.t.Helper()
	must(c.t, json.Unmarshal([]byte(c.shows("/apis/holon.dev/v1/usage"+query)), &u))
	return u
}

func TestTheHistoryOfAWorkloadOutlivesItsPodsAndTheDaemon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 2, withUsage(1.5))
		defer c.close()
		client := c.nodes[0].serveAPI()
		c.runWeb(2)
		began := time.Now()
		time.Sleep(15 * time.Second)
		if w := client.recorded(webUsage).Workloads; len(w) != 1 || len(w[0].Points) < 2 {
			t.Fatalf("a new workload has %+v", w)
		}
		time.Sleep(3 * time.Minute)
		now := client.recorded("")
		if len(now.Nodes) != 2 || now.Nodes[1].Name != "n2" || now.Nodes[1].CPU != 1500 || now.Nodes[1].Memory != 1<<29 || now.Nodes[1].Points != nil ||
			len(now.Workloads) != 1 || math.Abs(now.Workloads[0].CPU-500) > 1 || now.Workloads[0].Memory != 16<<20 || now.Missing != nil {
			t.Errorf("now: %+v", now)
		}
		past := client.recorded(webUsage).Workloads[0].Points
		for _, p := range past[2:] {
			if math.Abs(p.CPU-500) > 5 || p.Memory != 16<<20 {
				t.Errorf("%+v is not the sum of both nodes", p)
			}
		}
		if n := client.recorded("?history=nodes&node=n2").Nodes; len(n) != 1 || n[0].Name != "n2" || len(n[0].Points) < len(past) {
			t.Errorf("the history of n2: %+v", n)
		}

		must(t, c.nodes[0].remove(state.Deployments, "web"))
		c.await("the pods are gone", func() bool { return c.nodes[0].Pods()+c.nodes[1].Pods() == 0 })
		c.nodes[1].down()
		time.Sleep(10 * time.Second)
		if u := client.recorded(webUsage); !slices.Equal(u.Missing, []string{"n2"}) || u.Workloads[0].Points[3].Memory != 8<<20 {
			t.Errorf("without n2: %+v", u)
		}
		c.nodes[1].up()
		c.await("n2 is back", func() bool { return c.nodes[0].readyNodes() == 2 })
		u := client.recorded(webUsage)
		if w := u.Workloads[0]; u.Missing != nil || w.Memory != 0 || !slices.Equal(w.Points[:len(past)-1], past[:len(past)-1]) || w.Points[0].Time.After(began) {
			t.Errorf("after the restart: %+v, before: %+v", u, past)
		}
	})
}

func TestTheJobsOfACronJobShareOneHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 5, 6, 7, 8, 0, 0, time.UTC))) // CronJobs wait for a clock that is set
		c := newClusterOf(t, 1, withUsage(0))
		defer c.close()
		client := c.nodes[0].serveAPI()
		client.want(http.StatusCreated, "POST /apis/batch/v1/namespaces/default/cronjobs", `{"metadata":{"name":"tick"},"spec":{"schedule":"* * * * *",
			"jobTemplate":{"spec":{"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"x","command":["run"]}]}}}}}}`, "Content-Type: application/json")
		time.Sleep(150 * time.Second)
		if w := client.recorded("").Workloads; len(w) != 1 || w[0].Key != "cronjobs.batch/default/tick" || w[0].Memory != 16<<20 {
			t.Errorf("%+v", w)
		}
	})
}

func TestAnyNodeServesTheMetricsOfAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 2, withUsage(1))
		defer c.close()
		client := c.nodes[0].serveAPI()
		client.shows("/metrics", `kubelet_node_name{node="n1"} 1`, `holon_members{state="alive"} 2`, "holon_majority 1")
		c.runWeb(2)
		time.Sleep(2 * time.Second)
		if text := client.shows("/metrics", "holon_pods_ready 2"); strings.Contains(text, "holon_disk_commit_duration_seconds_count 0") {
			t.Error("no commit was counted")
		}
		const proxy = "/api/v1/nodes/n2/proxy/metrics"
		client.shows(proxy, `kubelet_node_name{node="n2"} 1`, "kubelet_running_pods 1")
		pod := c.nodes[0].podOn(c.nodes[1])
		client.shows(proxy+"/resource", fmt.Sprintf(`pod_memory_working_set_bytes{namespace="default",pod=%q} 8.388608e+06`, pod))
		client.shows(proxy+"/cadvisor", fmt.Sprintf(`namespace="default",pod=%q} 8.388608e+06`, pod), "container_spec_memory_limit_bytes")
		c.nodes[1].down()
		time.Sleep(10 * time.Second)
		if text := client.want(http.StatusServiceUnavailable, "GET "+proxy, ""); !strings.Contains(text, "n2 has been unreachable") {
			t.Error(text)
		}
		c.nodes[1].up()
	})
}
