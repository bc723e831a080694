package api

import (
	"fmt"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
)

// What users write for a Service without a selector is kept; what is derived of others can only be read, and
// whoever writes it is told why.
func TestEndpointsAreWrittenWhereNobodyDerivesThem(t *testing.T) {
	f := serve(t)
	const core, slices, merge = "/api/v1/namespaces/default/", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", "Content-Type: application/merge-patch+json"
	endpoints := func(name, ip string) string {
		return fmt.Sprintf(`{"apiVersion":"v1","kind":"Endpoints","metadata":{"name":%q},"subsets":[{"addresses":[{"ip":%q}],"ports":[{"port":5432}]}]}`, name, ip)
	}
	slice := func(name, labels string) string {
		return fmt.Sprintf(`{"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice","metadata":{"name":%q,"labels":{%s}},"addressType":"IPv4","ports":[{"port":80}],"endpoints":[{"addresses":["192.0.2.7"]}]}`, name, labels)
	}
	f.do("POST", core+"endpoints", endpoints("db", "192.0.2.7")).want(t, 201, `"protocol":"TCP"`)
	f.do("GET", core+"endpoints", "", "Accept: application/json;as=Table;v=v1;g=meta.k8s.io").want(t, 200, `"cells":["db","192.0.2.7:5432",`)
	f.do("POST", core+"endpoints", endpoints("x", "169.254.169.254")).want(t, 422, "subsets[0].addresses[0].ip", "link-local")
	f.do("PATCH", core+"endpoints/db", `{"subsets":null}`, merge).want(t, 200)

	f.do("POST", core+"services", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"web"},"spec":{"ports":[{"port":80}],"selector":{"app":"web"}}}`).want(t, 201)
	derived := func(resource, name, service string) cache.Object {
		row := state.Builtin().Look(resource)
		return cache.Object{Key: cache.Key{Resource: resource, Namespace: "default", Name: name}, Source: cache.Decoded{
			"apiVersion": row.APIVersion, "kind": row.Kind,
			"metadata": map[string]any{"name": name, "namespace": "default", "labels": map[string]any{"kubernetes.io/service-name": service}},
		}}
	}
	check(t, f.cache.Apply([]cache.Object{
		derived(state.Endpoints, "web", ""), derived(state.EndpointSlices, "web-1", "web"), derived(state.EndpointSlices, "db-1", "db"),
		derived(state.Endpoints, "kubernetes", ""),
	}, nil))
	f.do("POST", core+"endpoints", endpoints("web", "192.0.2.7")).want(t, 409, `"AlreadyExists"`, "the Service web has a selector")
	f.do("PUT", core+"endpoints/web", endpoints("web", "192.0.2.7")).want(t, 405, "the Service web has a selector")
	if a := f.do("DELETE", slices+"/web-1", "").want(t, 200); !strings.Contains(a.warnings, "again") {
		t.Errorf("nobody is told that the slice comes back: %q", a.warnings)
	}
	f.do("GET", slices+"/web-1", "").want(t, 200)
	f.do("PATCH", core+"endpoints/kubernetes", `{"subsets":null}`, merge).want(t, 405, "the API addresses of the nodes")

	const service = `"kubernetes.io/service-name":`
	if a := f.do("POST", slices, slice("a", service+`"db"`)).want(t, 201); a.warnings != "" {
		t.Errorf("one that is used is warned about: %s", a.warnings)
	}
	f.do("POST", slices, slice("b", service+`"web"`)).want(t, 201, "the Service web does not use this EndpointSlice")
	f.do("POST", slices, slice("c", "")).want(t, 201, "no Service uses this EndpointSlice: name one")
	f.do("POST", slices, slice("d", service+`"db","endpointslice.kubernetes.io/managed-by":"holon.dev"`)).want(t, 201, "no Service uses this EndpointSlice")
	f.do("GET", core+"services/web:80/proxy/", "").want(t, 503, "no endpoints available") // though b says otherwise
	f.do("POST", core+"services", `{"apiVersion":"v1","kind":"Service","metadata":{"name":"db"},"spec":{"ports":[{"port":80}]}}`).want(t, 201)
	f.do("GET", core+"services/db:80/proxy/", "").want(t, 503, "the API only connects to pods")
	f.do("DELETE", slices, "").want(t, 200)
	f.do("GET", slices+"/a", "").want(t, 404)
	f.do("GET", slices+"/web-1", "").want(t, 200)
}
