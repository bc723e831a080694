package api

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/kinds"
	"holon/node/api/openapi"
	"holon/node/internal/kube/custom"
)

// Parameters of the queries of requests, as OpenAPI names them.
var (
	listQuery = []string{
		"allowWatchBookmarks", "continue", "fieldSelector", "labelSelector", "limit", "pretty", "resourceVersion", "resourceVersionMatch",
		"sendInitialEvents", "timeoutSeconds", "watch",
	}
	writeQuery  = []string{"dryRun", "fieldManager", "fieldValidation", "pretty"}
	patchQuery  = []string{"dryRun", "fieldManager", "fieldValidation", "force", "pretty"}
	deleteQuery = []string{"dryRun", "gracePeriodSeconds", "pretty", "propagationPolicy"}
	streamQuery = []string{"command", "container", "stderr", "stdin", "stdout", "tty"}
	logQuery    = []string{"container", "follow", "limitBytes", "previous", "sinceSeconds", "tailLines", "timestamps"}
)

// verbOperations are what verbs are in OpenAPI: the method, the action in Kubernetes' words,
// how the operation's name begins, and the query.
var verbOperations = map[string]struct {
	method, action, name string
	query                []string
}{
	"list":             {"get", "list", "list", listQuery},
	"create":           {"post", "post", "create", writeQuery},
	"deletecollection": {"delete", "deletecollection", "delete", slices.Concat(deleteQuery, []string{"continue", "fieldSelector", "labelSelector", "limit"})},
	"get":              {"get", "get", "read", []string{"pretty"}},
	"update":           {"put", "put", "replace", writeQuery},
	"patch":            {"patch", "patch", "patch", patchQuery},
	"delete":           {"delete", "delete", "delete", deleteQuery},
}

// places are all paths of objects, with what their kinds can do. The names of operations are
// Kubernetes' own, so that a generated client is called as those are that people know.
func places(set *kinds.Registry) (all []openapi.Place) {
	for k := range set.All() {
		all = append(all, placesOf(k)...)
	}
	for _, f := range refusals {
		all = append(all, f.place())
	}
	return append(all, discoveryPlaces(set)...)
}

// clientName is how names of operations call a group and version: RbacAuthorizationV1.
func clientName(gv schema.GroupVersion) string {
	name := ""
	for _, part := range strings.Split(strings.TrimSuffix(cmp.Or(gv.Group, "core"), ".k8s.io"), ".") {
		name += capital(part)
	}
	return name + capital(gv.Version)
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

func placesOf(k *kinds.Kind) (all []openapi.Place) {
	document := groupPath(k.GroupVersion())[1:]
	collection := func(namespaced bool) string {
		if namespaced {
			return "/" + document + "/namespaces/{namespace}/" + k.Plural
		}
		return "/" + document + "/" + k.Plural
	}
	scope := ""
	if k.Namespaced {
		scope = "Namespaced"
	}
	operation := func(verb string) openapi.Operation {
		v := verbOperations[verb]
		o := openapi.Operation{Method: v.method, Action: v.action, Kind: k.GroupVersionKind, Query: v.query, Answer: k.GroupVersionKind}
		o.ID = v.name + clientName(k.GroupVersion()) + scope + k.Kind
		switch verb {
		case "list":
			o.Answer = k.GroupVersion().WithKind(k.Kind + "List")
		case "create", "update":
			o.Body = k.GroupVersionKind
		case "patch":
			o.Body = patchBody
		case "deletecollection":
			o.ID = v.name + clientName(k.GroupVersion()) + "Collection" + scope + k.Kind
			o.Body, o.Answer = coreV1.WithKind("DeleteOptions"), coreV1.WithKind("Status")
		case "delete":
			o.Body, o.Answer = coreV1.WithKind("DeleteOptions"), coreV1.WithKind("Status")
		}
		return o
	}
	add := func(path string, verbs ...string) {
		p := openapi.Place{Document: document, Path: path}
		for _, verb := range verbs {
			if k.Can(verb) {
				p.Operations = append(p.Operations, operation(verb))
			}
		}
		if strings.HasSuffix(path, "{name}") && k.Can("get") && !k.Can("patch") {
			o := operation("patch")
			o.Answer, o.Refused = schema.GroupVersionKind{}, cmp.Or(k.Refuses["patch"], k.Kind+" cannot be changed")
			p.Operations = append(p.Operations, o)
		}
		if len(p.Operations) > 0 {
			all = append(all, p)
		}
	}
	add(collection(k.Namespaced), "list", "create", "deletecollection")
	if v := custom.Of(k); v != nil {
		all[0].Defines = v.OpenAPI
	}
	add(collection(k.Namespaced)+"/{name}", "get", "update", "patch", "delete")
	if k.Namespaced && k.Can("list") {
		o := operation("list")
		o.ID = "list" + clientName(k.GroupVersion()) + k.Kind + "ForAllNamespaces"
		all = append(all, openapi.Place{Document: document, Path: collection(false), Operations: []openapi.Operation{o}})
	}
	for _, sub := range k.Subresources {
		p := openapi.Place{Document: document, Path: collection(k.Namespaced) + "/{name}/" + sub.Name}
		for _, verb := range sub.Verbs {
			p.Operations = append(p.Operations, operationOn(&sub, operation(verb), verb, clientName(k.GroupVersion())+scope+k.Kind+capital(sub.Name)))
		}
		all = append(all, p)
	}
	return all
}

// patchBody is of no one kind.
var patchBody = schema.GroupVersionKind{Version: "v1", Kind: "Patch"}

// operationOn is that of an object as its subresource has it.
func operationOn(sub *kinds.Subresource, o openapi.Operation, verb, name string) openapi.Operation {
	o.ID, o.Kind, o.Answer = verbOperations[verb].name+name, sub.Gvk, sub.Gvk
	switch {
	case sub.Name == "log":
		o.Query, o.Answer = logQuery, openapi.Text
	case sub.Name != "status" && strings.HasSuffix(sub.Gvk.Kind, "Options"): // a connection, by either method
		o.Action, o.Body, o.Answer, o.Query = "connect", schema.GroupVersionKind{}, schema.GroupVersionKind{}, streamQuery
		if sub.Name == "portforward" {
			o.Query = []string{"ports"}
		}
		at := strings.Index(name, "Namespaced")
		o.ID = "connect" + name[:at] + capital(o.Method) + name[at:]
	case o.Body != patchBody && !o.Body.Empty():
		o.Body = sub.Gvk
	}
	return o
}

// place is where an object of a refused kind would be changed: what is not among the places
// kubectl and Helm do not send at all, and say themselves that they do not know it instead
// of being told why.
func (f *refusal) place() openapi.Place {
	path := groupPath(f.GroupVersion)
	if f.namespaced {
		path += "/namespaces/{namespace}"
	}
	v := verbOperations["patch"]
	return openapi.Place{Document: groupPath(f.GroupVersion)[1:], Path: path + "/" + f.plural + "/{name}", Operations: []openapi.Operation{{
		Method: v.method, Action: v.action, ID: v.name + clientName(f.GroupVersion) + f.kind, Kind: f.WithKind(f.kind), Query: v.query, Body: patchBody, Refused: f.words(),
	}}}
}

// discoveryPlaces are what clients ask first. They end with a slash, as in Kubernetes.
func discoveryPlaces(set *kinds.Registry) (all []openapi.Place) {
	add := func(document, id, answer string) {
		o := openapi.Operation{Method: strings.ToLower(http.MethodGet), ID: id, Answer: coreV1.WithKind(answer)}
		all = append(all, openapi.Place{Document: document, Path: "/" + document + "/", Operations: []openapi.Operation{o}})
	}
	add("version", "getCodeVersion", "Info")
	add("api", "getCoreAPIVersions", "APIVersions")
	add("apis", "getAPIVersions", "APIGroupList")
	add("api/v1", "getCoreV1APIResources", "APIResourceList")
	for _, versions := range groupsNamed(set) {
		add("apis/"+versions[0].Group, "get"+strings.TrimSuffix(clientName(schema.GroupVersion{Group: versions[0].Group, Version: "x"}), "X")+"APIGroup", "APIGroup")
		for _, gv := range versions {
			add(groupPath(gv)[1:], "get"+clientName(gv)+"APIResources", "APIResourceList")
		}
	}
	return all
}
