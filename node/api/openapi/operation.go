package openapi

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Place is a path, and what can be asked there.
type Place struct {
	Document   string // of OpenAPI v3 that has it: "apis/apps/v1"
	Path       string // with {namespace} and {name}
	Operations []Operation
	// Defines, unless it is nil, gives the schema of a kind that is not built in, for OpenAPI v2 or v3.
	Defines func(v2 bool) (name string, s *Schema, err error)
}

// Operation is one method at a place.
type Operation struct {
	Method string // in lower case
	ID     string // what generated clients call it
	Action string // what Kubernetes calls it: list, deletecollection, connect...
	Kind   schema.GroupVersionKind
	Query  []string // names of queries
	// Body and Answer are kinds, or Text; none: there is none. Of a kind without a schema
	// nothing is said but that it is an object.
	Body, Answer schema.GroupVersionKind
	// Refused says why it is always refused. Clients that are about to write look for the
	// place, and do not ask where there is none.
	Refused string
}

// patchTypes are the forms of a patch.
var patchTypes = []string{"application/json-patch+json", "application/merge-patch+json", "application/strategic-merge-patch+json", "application/apply-patch+yaml"}

const typeJSON = "application/json"

// Text is an answer that is no object.
var Text = schema.GroupVersionKind{Kind: "string"}

// consumes are the forms of its body.
func (o *Operation) consumes() []string {
	if o.Method == "patch" {
		return patchTypes
	}
	return []string{typeJSON}
}

func formOf(answer schema.GroupVersionKind) string {
	if answer == Text {
		return "text/plain"
	}
	return typeJSON
}

// answers are the codes of success.
func (o *Operation) answers() map[string]string {
	switch {
	case o.Action == "connect":
		return map[string]string{"101": "Switching Protocols"}
	case o.Refused != "":
		return map[string]string{"405": o.Refused}
	case o.Method == "post":
		return map[string]string{"200": "OK", "201": "Created"}
	case o.Method == "patch" || o.Method == "put":
		return map[string]string{"200": "OK", "201": "Created"}
	}
	return map[string]string{"200": "OK"}
}

// tag groups operations, as apps_v1.
func (o *Operation) tag() string {
	return strings.ReplaceAll(strings.TrimSuffix(or(o.Kind.Group, "core"), ".k8s.io"), ".", "_") + "_" + o.Kind.Version
}

func or(a, b string) string {
	if a != "" {
		return a
	}
	return b
}

// placed are the parameters that a path has in braces.
func placed(path string) (names []string) {
	for _, segment := range strings.Split(path, "/") {
		if name, ok := strings.CutPrefix(segment, "{"); ok {
			names = append(names, strings.TrimSuffix(name, "}"))
		}
	}
	return names
}

// query is a parameter of queries.
type query struct{ kind, description string }

// queries are all that any operation has.
var queries = map[string]query{
	"allowWatchBookmarks":  {"boolean", "A watch also sends bookmarks from which it can be resumed."},
	"command":              {"string", "The command and its arguments, one parameter each."},
	"container":            {"string", "The name of the container; optional if there is only one."},
	"continue":             {"string", "Continues a list where its last page ended."},
	"dryRun":               {"string", "All: answer as if the request had been carried out, but change nothing."},
	"fieldManager":         {"string", "Who changes the fields."},
	"fieldSelector":        {"string", "Only objects with these values of fields."},
	"fieldValidation":      {"string", "What to do about unknown or duplicate fields: Ignore, Warn or Strict."},
	"follow":               {"boolean", "Keeps sending new log lines."},
	"force":                {"boolean", "Take over fields that other managers own."},
	"gracePeriodSeconds":   {"integer", "How many seconds a pod has to stop."},
	"labelSelector":        {"string", "Only objects with these labels."},
	"limit":                {"integer", "The maximum number of objects; continue returns the next ones."},
	"limitBytes":           {"integer", "The maximum number of bytes."},
	"ports":                {"integer", "A port of the pod."},
	"pretty":               {"string", "true: indented."},
	"previous":             {"boolean", "The log of the previous run of the container."},
	"propagationPolicy":    {"string", "What happens to dependents: Background, Foreground or Orphan."},
	"resourceVersion":      {"string", "The requested state, or the state after which a watch starts."},
	"resourceVersionMatch": {"string", "Exact or NotOlderThan."},
	"sendInitialEvents":    {"boolean", "A watch starts with the existing objects."},
	"sinceSeconds":         {"integer", "Only what was logged in the last seconds."},
	"stderr":               {"boolean", "Carry standard error."},
	"stdin":                {"boolean", "Carry standard input."},
	"stdout":               {"boolean", "Carry standard output."},
	"tailLines":            {"integer", "The number of lines from the end."},
	"timeoutSeconds":       {"integer", "When to end a watch."},
	"timestamps":           {"boolean", "Each line with its time."},
	"tty":                  {"boolean", "With a terminal."},
	"watch":                {"boolean", "Watch for changes instead of returning a list."},
}

// spelledOut are looked for by clients, which do not follow references, in each patch.
var spelledOut = []string{"dryRun", "fieldValidation"}

// refers tells whether a parameter of an operation stands in the part that all share.
func (o *Operation) refers(name string) bool {
	return o.Method != "patch" || !slices.Contains(spelledOut, name)
}
