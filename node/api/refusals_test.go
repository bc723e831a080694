package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	clientcache "k8s.io/client-go/tools/cache"

	"holon/node/api/kinds"
)

func (f *refusal) path(name string) string {
	path := groupPath(f.GroupVersion)
	if f.namespaced {
		path += "/namespaces/default"
	}
	return path + "/" + f.plural + name
}

func TestRefusedKindsAreRefusedInWords(t *testing.T) {
	f := serve(t)
	eve := f.as("eve") // who may do nothing, and is told all the same that nobody may
	words := func(r *refusal) string { return fmt.Sprintf("holon has no %s: ", plurals(r.kind)) }
	for i := range absent {
		r := &absent[i]
		if kinds.Builtin().Of(r.Group, r.Version, r.plural) != nil {
			t.Errorf("%s is served and refused", r.plural)
		}
		if len(r.why) < 20 || strings.HasSuffix(r.why, ".") {
			t.Errorf("%s: no words: %q", r.plural, r.why)
		}
		body := fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"x"}}`, r.GroupVersion.String(), r.kind)
		f.do("POST", r.path(""), body).want(t, 405, `"MethodNotAllowed"`, words(r)+r.why)
		f.do("PUT", r.path("/x"), body).want(t, 405, words(r))
		f.do("PATCH", r.path("/x")+"?fieldManager=m", body, "Content-Type: application/apply-patch+yaml").want(t, 405, words(r))
		f.do("GET", r.path("/x"), "").want(t, 404, `"NotFound"`, words(r)+r.why)
		f.do("DELETE", r.path("/x"), "").want(t, 404, words(r))
		f.doWith(eve, "POST", r.path(""), body).want(t, 405, words(r))
	}
	f.doWith(eve, "GET", "/api/v1/namespaces/default/configmaps", "").want(t, 403)
	if writes := f.backend.mutated; len(writes) > 5 { // namespaces, nodes
		t.Errorf("something was written: %v", writes[5:])
	}
}

// Nothing is there of a kind that holon has not: whoever looks for it in any form finds that
// out, and why, and whoever watches waits as for anything else.
func TestRefusedKindsAreEmpty(t *testing.T) {
	f := serve(t)
	for i := range absent {
		r := &absent[i]
		for _, path := range []string{r.path(""), groupPath(r.GroupVersion) + "/" + r.plural} {
			f.do("GET", path+"?fieldSelector=spec.x%3Dy&labelSelector=a&limit=500", "").want(t, 200, `"kind":"`+r.kind+`List"`, `"items":[]`, `"resourceVersion":"`, "holon has no", r.why)
			f.do("GET", path, "", "Accept: application/json;as=Table;v=v1;g=meta.k8s.io").want(t, 200, `"rows":[]`, r.why)
		}
	}
	f.do("GET", "/apis/storage.k8s.io/v1/csinodes?watch=1&timeoutSeconds=1&allowWatchBookmarks=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan", "").
		want(t, 200, `{"type":"BOOKMARK","object":{"apiVersion":"storage.k8s.io/v1","kind":"CSINode"`, "k8s.io/initial-events-end", "nothing is attached")
	config := rest.CopyConfig(f.config)
	config.ContentType, config.AcceptContentTypes = typeProtobuf, typeProtobuf
	kube, err := kubernetes.NewForConfig(config)
	check(t, err)
	nodes, err := kube.StorageV1().CSINodes().List(f.ctx, metav1.ListOptions{})
	check(t, err)
	if len(nodes.Items) != 0 || nodes.ResourceVersion == "" {
		t.Errorf("in protobuf: %+v", nodes)
	}
	factory := informers.NewSharedInformerFactory(kube, 0)
	for _, synced := range []clientcache.InformerSynced{
		factory.Core().V1().ResourceQuotas().Informer().HasSynced, factory.Storage().V1().CSINodes().Informer().HasSynced,
		factory.Core().V1().ReplicationControllers().Informer().HasSynced,
	} {
		factory.Start(f.ctx.Done())
		if !clientcache.WaitForCacheSync(f.ctx.Done(), synced) {
			t.Error("an informer does not begin")
		}
	}
}

// Who deletes what is not there has what he wants, also of a kind that is read only here:
// `kubectl delete pv x --ignore-not-found` ends well.
func TestDeletingWhatIsNotThereIsNotFound(t *testing.T) {
	f := serve(t)
	readOnly := 0
	for k := range kinds.Builtin().All() {
		if !k.Can("get") {
			continue
		}
		path := groupPath(k.GroupVersion())
		if k.Namespaced {
			path += "/namespaces/default"
		}
		f.do("DELETE", path+"/"+k.Plural+"/no-such-thing", "").want(t, 404, `"NotFound"`)
		if !k.Can("delete") {
			readOnly++
		}
	}
	if readOnly < 5 {
		t.Errorf("%d kinds are read only", readOnly)
	}
	f.do("DELETE", "/apis/storage.k8s.io/v1/storageclasses/local", "").want(t, 405, "the class local is holon's own")
}

// TestRefusedKindsAreNotAmongThoseThatAreThere: discovery names each for who maps a
// manifest's kind to a path, and gives it neither verb nor category.
func TestRefusedKindsAreNotAmongThoseThatAreThere(t *testing.T) {
	f := serve(t)
	_, lists, err := f.kube.Discovery().ServerGroupsAndResources()
	check(t, err)
	found := map[schema.GroupVersionKind]bool{}
	for _, list := range lists {
		gv, err := schema.ParseGroupVersion(list.GroupVersion)
		check(t, err)
		for _, r := range list.APIResources {
			if strings.Contains(r.Name, "/") {
				continue
			}
			served := kinds.Builtin().Of(gv.Group, gv.Version, r.Name) != nil || gv.Group == kinds.HolonGroup
			if served != (len(r.Verbs) > 0) || !served && len(r.Categories) > 0 {
				t.Errorf("%s %s: served %v, verbs %v, categories %v", gv, r.Name, served, r.Verbs, r.Categories)
			}
			found[gv.WithKind(r.Kind)] = true
		}
	}
	for _, r := range absent {
		if named := slices.ContainsFunc(refusals, func(o refusal) bool { return o.plural == r.plural }); found[r.GroupVersion.WithKind(r.kind)] != named {
			t.Errorf("discovery names %s: %v", r.kind, !named)
		}
	}
}

func TestPluralsOfKinds(t *testing.T) {
	for kind, want := range map[string]string{
		"NetworkPolicy": "NetworkPolicies", "Ingress": "Ingresses", "Endpoints": "Endpoints", "Lease": "Leases", "APIService": "APIServices",
	} {
		if got := plurals(kind); got != want {
			t.Errorf("%s: %s", kind, got)
		}
	}
}

// kubectl and Helm leave the check of a manifest's fields to the server only where OpenAPI
// says that it does so; else they look for a CustomResourceDefinition, and fail on that.
func TestOpenAPISaysWhereRefusedKindsWouldBeWritten(t *testing.T) {
	f := serve(t)
	for _, r := range refusals {
		a := f.do("GET", "/openapi/v3"+groupPath(r.GroupVersion), "").want(t, 200, `"kind":"`+r.kind+`"`, "fieldValidation")
		if !strings.Contains(a.body, "/"+r.plural+"/{name}") {
			t.Errorf("no place for %s", r.plural)
		}
	}
}
