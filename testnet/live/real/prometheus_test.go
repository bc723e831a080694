package real

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// TestPrometheusScrapesEveryNode needs conda-forge's Prometheus, because Debian's is built without Kubernetes discovery.
func TestPrometheusScrapesEveryNode(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	manifest, err := os.ReadFile("testdata/prometheus.yaml")
	if err != nil {
		t.Fatal(err)
	}
	config, err := os.ReadFile("testdata/scrape.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s, _ := newBareSite(t, 0)
	program := filepath.Join(s.made, "../_prometheus/bin/prometheus")
	if _, err := os.Stat(program); err != nil {
		t.Fatalf("%v; make it with 'make bin/_prometheus'", err)
	}
	s.found()
	n1 := s.nodes[0]
	objects := strings.ReplaceAll(string(manifest), "PROGRAM", program) +
		fmt.Sprintf("---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: prometheus}\ndata: {prometheus.yml: %q}\n", config)
	s.must("apply", func(ctx context.Context) error {
		_, err := n1.Holon(ctx, objects, "apply", "-f", "-")
		return err
	})
	s.run(n1, "rollout", "status", "deployment/prometheus")

	const server = `{job="cadvisor",namespace="default",container="server",image!=""}`
	for _, query := range []string{
		`sum(up) == 18 and count(up) == 18`, // six jobs on three nodes
		`count(holon_members{job="api",state="alive"} == 3) == 3`,
		`count(count by (node) (kubelet_node_name{job="nodes-proxy"})) == 3`,
		`sum(rate(apiserver_request_total{job="api",resource="nodes",subresource="proxy",code="200"}[1m])) > 0`,
		`sum by (namespace, pod) (rate(container_cpu_usage_seconds_total` + server + `[1m])) > 0`,
		`0 < container_memory_working_set_bytes` + server + ` / container_spec_memory_limit_bytes < 1`,
		`0 < container_memory_rss` + server + ` <= container_memory_usage_bytes`,
		`container_cpu_cfs_periods_total` + server + ` > 0`,
		`sum by (pod) (rate(container_network_receive_bytes_total{job="cadvisor-proxy",namespace="default"}[1m])) > 0`,
		`count(container_memory_working_set_bytes{job="cadvisor",id="/"} < on (instance, job) machine_memory_bytes) == 3`,
		`pod_memory_working_set_bytes{job="resource",namespace="default"} > 0`,
	} {
		s.until(query, `"value":`, holon(n1, "exec", "deployment/prometheus", "--", "busybox", "wget", "-qO-", "http://127.0.0.1:9090/api/v1/query?query="+url.QueryEscape(query)))
	}
}
