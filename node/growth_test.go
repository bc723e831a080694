package node

import (
	"fmt"
	"net/http"
	goruntime "runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// repeated joins n copies of a pattern, each with its number.
func repeated(n int, pattern string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.NewReplacer("#", fmt.Sprint(i+1), "@", fmt.Sprintf("10.1.%d.%d", i/250, i%250+1)).Replace(pattern)
	}
	return strings.Join(all, ",")
}

// Allocated bytes stand in for work, because load does not move them. Ten times the elements may cost twice their share.
func TestWorkGrowsNoFasterThanAnObject(t *testing.T) {
	const (
		few, many = 300, 3000
		core      = "/api/v1/namespaces/default/"
		fields    = `"members": {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"],
			"items": {"type": "object", "required": ["name"], "properties": {"name": {"type": "string"}}}},
			"tags": {"type": "array", "x-kubernetes-list-type": "set", "items": {"type": "string"}}`
		workload = `"apiVersion": "apps/v1", "kind": "Deployment", "spec": {"replicas": 0, "selector": {"matchLabels": {"a": "b"}},
			"template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "web", "env": [%s]}]}}}`
	)
	for name, shape := range map[string]struct {
		path, body, element string
		code                int
	}{
		"list":      {gadgetsPath, `"apiVersion": "example.com/v1", "kind": "Gadget", "spec": {"members": [%s]}`, `{"name": "k#"}`, http.StatusCreated},
		"set":       {gadgetsPath, `"apiVersion": "example.com/v1", "kind": "Gadget", "spec": {"tags": [%s]}`, `"k#"`, http.StatusCreated},
		"wrong":     {gadgetsPath, `"apiVersion": "example.com/v1", "kind": "Gadget", "spec": {"tags": [%s]}`, `#`, http.StatusUnprocessableEntity},
		"keys":      {core + "configmaps", `"apiVersion": "v1", "kind": "ConfigMap", "data": {%s}`, `"k#": "v"`, http.StatusCreated},
		"bad-keys":  {core + "configmaps", `"apiVersion": "v1", "kind": "ConfigMap", "data": {%s}`, `"k #": "v"`, http.StatusUnprocessableEntity},
		"addresses": {core + "endpoints", `"apiVersion": "v1", "kind": "Endpoints", "subsets": [{"addresses": [%s]}]`, `{"ip": "@"}`, http.StatusCreated},
		"variables": {"/apis/apps/v1/namespaces/default/deployments", workload, `{"name": "K#"}`, http.StatusCreated},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1)
				defer c.close()
				client := c.nodes[0].serveAPI()
				client.want(http.StatusCreated, "POST "+definitionsPath, gadgetDefinition(fields))
				cost := func(n int) uint64 {
					var before, after goruntime.MemStats
					goruntime.ReadMemStats(&before)
					path, body := fmt.Sprint(shape.path, "/o", n), fmt.Sprintf(`{"metadata": {"name": "o%d"}, `+shape.body+`}`, n, repeated(n, shape.element))
					if client.want(shape.code, "POST "+shape.path, body); shape.code == http.StatusCreated {
						client.patch(path, `{"metadata": {"labels": {"a": "b"}}}`)
						client.want(http.StatusOK, "PATCH "+path+"?fieldManager=m", body, "Content-Type: application/apply-patch+yaml")
						client.patch(path, `{"metadata": {"labels": {"a": "c"}}}`)
						client.want(http.StatusOK, "DELETE "+path, "")
					}
					time.Sleep(time.Second)
					goruntime.ReadMemStats(&after)
					return after.TotalAlloc - before.TotalAlloc
				}
				cost(1) // which builds what is kept
				if small, large := cost(few), cost(many); large > 2*many/few*small {
					t.Errorf("%d elements cost %d MiB, and %d cost %d MiB", few, small>>20, many, large>>20)
				}
			})
		})
	}
}
