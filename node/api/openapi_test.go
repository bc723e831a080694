package api

import (
	"encoding/json"
	"net/http"
	"testing"

	"k8s.io/kube-openapi/pkg/util/proto"

	"holon/node/api/kinds"
)

// A client of Kubernetes finds each kind that is served in both documents.
func TestOpenAPIDescribesWhatIsServed(t *testing.T) {
	f := serve(t)
	document, err := f.kube.Discovery().OpenAPISchema()
	check(t, err)
	models, err := proto.NewOpenAPIData(document)
	check(t, err)
	described := map[string]bool{}
	for _, name := range models.ListModels() {
		list, _ := models.LookupModel(name).GetExtensions()["x-kubernetes-group-version-kind"].([]any)
		for _, gvk := range list {
			gvk := gvk.(map[any]any)
			described[gvk["group"].(string)+"/"+gvk["version"].(string)+" "+gvk["kind"].(string)] = true
		}
	}
	paths, err := f.kube.Discovery().OpenAPIV3().Paths()
	check(t, err)
	for k := range kinds.Builtin().All() {
		if name := k.Group + "/" + k.Version + " " + k.Kind; !described[name] {
			t.Errorf("OpenAPI v2 does not describe %s", name)
		}
		if paths[groupPath(k.GroupVersion())[1:]] == nil {
			t.Errorf("OpenAPI v3 has no document for %s", k.GroupVersion())
		}
	}
	f.do("GET", "/openapi/v2", "", "Accept: application/json").want(t, http.StatusOK)
}

// Each verb that discovery names is an operation, under the name that the clients of
// Kubernetes have for it, and each operation is there once.
func TestOpenAPIHasAllOperations(t *testing.T) {
	f := serve(t)
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	check(t, json.Unmarshal([]byte(f.do("GET", "/openapi/v2", "").want(t, http.StatusOK).body), &document))
	at := map[string]string{} // by the name of the operation
	for path, item := range document.Paths {
		for method, text := range item {
			var operation struct{ OperationID string }
			if method == "parameters" {
				continue
			}
			check(t, json.Unmarshal(text, &operation))
			if other, twice := at[operation.OperationID]; twice {
				t.Errorf("%s is %s and %s %s", operation.OperationID, other, method, path)
			}
			at[operation.OperationID] = method + " " + path
		}
	}
	for k := range kinds.Builtin().All() {
		path := groupPath(k.GroupVersion()) + "/"
		if k.Namespaced {
			path += "namespaces/{namespace}/"
		}
		for _, verb := range k.Verbs {
			one, method := "/{name}", map[string]string{"get": "get", "update": "put", "patch": "patch", "delete": "delete"}[verb]
			if method == "" {
				one, method = "", map[string]string{"list": "get", "watch": "get", "create": "post", "deletecollection": "delete"}[verb]
			}
			if document.Paths[path+k.Plural+one][method] == nil {
				t.Errorf("%s of %s is no operation", verb, k.Key())
			}
		}
		for _, sub := range k.Subresources {
			if len(document.Paths[path+k.Plural+"/{name}/"+sub.Name]) != len(sub.Verbs)+1 { // and the parameters
				t.Errorf("%s/%s has other operations than verbs", k.Key(), sub.Name)
			}
		}
	}
	const deployments = "/apis/apps/v1/namespaces/{namespace}/deployments"
	for id, want := range map[string]string{
		"listCoreV1PodForAllNamespaces": "get /api/v1/pods", "listCoreV1NamespacedPod": "get /api/v1/namespaces/{namespace}/pods",
		"readCoreV1Node": "get /api/v1/nodes/{name}", "readCoreV1NamespacedPodLog": "get /api/v1/namespaces/{namespace}/pods/{name}/log",
		"connectCoreV1GetNamespacedPodExec":  "get /api/v1/namespaces/{namespace}/pods/{name}/exec",
		"connectCoreV1PostNamespacedPodExec": "post /api/v1/namespaces/{namespace}/pods/{name}/exec",
		"createCoreV1NamespacedPodEviction":  "post /api/v1/namespaces/{namespace}/pods/{name}/eviction",
		"createAppsV1NamespacedDeployment":   "post " + deployments, "deleteAppsV1CollectionNamespacedDeployment": "delete " + deployments,
		"replaceAppsV1NamespacedDeployment": "put " + deployments + "/{name}", "patchAppsV1NamespacedDeploymentScale": "patch " + deployments + "/{name}/scale",
		"listRbacAuthorizationV1ClusterRole": "get /apis/rbac.authorization.k8s.io/v1/clusterroles", "getCodeVersion": "get /version/",
		"getCoreAPIVersions": "get /api/", "getAPIVersions": "get /apis/", "getCoreV1APIResources": "get /api/v1/",
		"getAppsAPIGroup": "get /apis/apps/", "getAppsV1APIResources": "get /apis/apps/v1/",
	} {
		if at[id] != want {
			t.Errorf("%s is %q, want %q", id, at[id], want)
		}
	}
}
