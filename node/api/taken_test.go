package api

import (
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
)

const defaultServices = "/api/v1/namespaces/default/services"

func askingFor(name, ip string, nodePort int) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"Service","metadata":{"name":%q},
		"spec":{"type":"NodePort","clusterIP":%q,"ports":[{"port":80,"nodePort":%d}]}}`, name, ip, nodePort)
}

func TestWhatIsTakenIsRefused(t *testing.T) {
	f := serve(t, func(c *Config) {
		c.ServiceRange, c.ServiceAddress = netip.MustParsePrefix("10.96.0.0/12"), netip.MustParseAddr("10.96.0.1")
	})
	const merge, portTaken = "Content-Type: application/merge-patch+json", "spec.ports[0].nodePort: Invalid value: 30080: provided port is already allocated"
	f.do("POST", "/api/v1/namespaces/kube-system/services", askingFor("a", "10.96.5.5", 30080)).want(t, 201)
	f.do("POST", "/api/v1/namespaces/kube-system/services", askingFor("a", "10.96.5.5", 30080)).want(t, 409)
	f.do("POST", defaultServices, askingFor("a", "", 30080)).want(t, 422, portTaken+" to the Service kube-system/a")
	f.do("POST", defaultServices+"?dryRun=All", askingFor("b", "", 30080)).want(t, 422, portTaken)
	f.do("PATCH", defaultServices+"/b?fieldManager=m", askingFor("b", "", 30080), applyType).want(t, 422, portTaken)
	for ip, why := range map[string]string{
		"10.96.5.5": "IP is already allocated", "10.96.0.1": "default/kubernetes", "10.96.0.10": "API or DNS", "10.0.0.1": "not in the valid range",
	} {
		f.do("POST", defaultServices, askingFor("b", ip, 0)).want(t, 422, why)
	}
	f.bind("default", "eve", "edit", "eve")
	if a := f.doWith(f.as("eve"), "POST", defaultServices, askingFor("b", "", 30080)).want(t, 422, portTaken); strings.Contains(a.body, "kube-system") {
		t.Errorf("a stranger to the namespace is told: %s", a.body)
	}
	f.do("POST", defaultServices, askingFor("b", "", 30081)).want(t, 201)
	f.do("PATCH", defaultServices+"/b", `{"spec":{"ports":[{"port":80,"nodePort":30080}]}}`, merge).want(t, 422, portTaken)
	f.do("DELETE", "/api/v1/namespaces/kube-system/services/a", "").want(t, 200)
	f.do("PATCH", defaultServices+"/b", `{"spec":{"ports":[{"port":80,"nodePort":30080}]}}`, merge).want(t, 200)

	b, _ := f.cache.Get(cache.Key{Resource: state.Services, Namespace: "default", Name: "b"})
	b.Name = "from-the-other-side"
	check(t, f.cache.Apply([]cache.Object{b}, nil))
	f.do("PATCH", defaultServices+"/b", `{"metadata":{"labels":{"a":"b"}}}`, merge).want(t, 200)
}

func TestOneOfManyRequestsGetsANodePort(t *testing.T) {
	f := serve(t)
	for port := 30000; port < 30020; port++ {
		var all sync.WaitGroup
		var created atomic.Int32
		for i := range 8 {
			all.Go(func() {
				if f.do("POST", defaultServices, askingFor(fmt.Sprintf("s%d-%d", port, i), "", port)).code == 201 {
					created.Add(1)
				}
			})
		}
		if all.Wait(); created.Load() != 1 {
			t.Fatalf("%d Services got port %d", created.Load(), port)
		}
	}
}
