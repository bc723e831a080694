package rbac

import (
	"strings"

	"k8s.io/apimachinery/pkg/fields"
)

// objectVerbs are what RBAC calls the HTTP methods on objects.
var objectVerbs = map[string]string{"GET": "get", "HEAD": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}

// VerbOf is the verb of an HTTP method on one object; empty if there is none.
func VerbOf(method string) string { return objectVerbs[method] }

// RequestOf is the permission that an HTTP request needs, as kube-apiserver reads it. Watch and
// fieldSelector are the parameters of those names.
//
//	/api/VERSION[/namespaces/NAMESPACE]/RESOURCE[/NAME[/SUBRESOURCE]], or /apis/GROUP/VERSION/...
func RequestOf(method, path string, watch bool, fieldSelector string) Request {
	r := Request{Verb: VerbOf(method)}
	parts := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case len(parts) > 2 && parts[0] == "api":
		parts = parts[2:]
	case len(parts) > 3 && parts[0] == "apis":
		r.Group, parts = parts[1], parts[3:]
	default:
		return Request{Verb: strings.ToLower(method), Path: path}
	}
	if parts[0] == "namespaces" && len(parts) > 1 {
		r.Namespace = parts[1] // a Namespace is in itself, so that a RoleBinding can let somebody read it
		if len(parts) > 2 && parts[2] != "status" && parts[2] != "finalize" {
			parts = parts[2:]
		}
	}
	parts = append(parts, "", "")
	r.Resource, r.Name, r.Subresource = parts[0], parts[1], parts[2]
	switch {
	case r.Name != "":
	case r.Verb == "delete":
		r.Verb = "deletecollection"
	case r.Verb == "get" && watch:
		r.Verb, r.Name = "watch", selectedName(fieldSelector)
	case r.Verb == "get":
		r.Verb, r.Name = "list", selectedName(fieldSelector)
	}
	return r
}

// selectedName is the one name that a field selector allows, if it insists on one.
func selectedName(fieldSelector string) string {
	selector, err := fields.ParseSelector(fieldSelector)
	if err != nil {
		return ""
	}
	name, _ := selector.RequiresExactMatch("metadata.name")
	if name == "." || name == ".." || strings.ContainsAny(name, "/%") { // no object can have it
		return ""
	}
	return name
}
