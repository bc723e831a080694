// Package cli has what the verbs of several packages share: selecting, watching and patching
// objects, reporting on them, and the errors that decide an exit code.
package cli

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

// Object is an object with readers for what the CLI looks at.
type Object struct{ *unstructured.Unstructured }

// Number reads an integer field; 0 if it is not there.
func (o Object) Number(path ...string) int64 {
	n, _, _ := unstructured.NestedInt64(o.Object, path...)
	return n
}

// NumberOr reads an integer field that has a default.
func (o Object) NumberOr(fallback int64, path ...string) int64 {
	if n, ok, _ := unstructured.NestedInt64(o.Object, path...); ok {
		return n
	}
	return fallback
}

// Condition returns the status and the message of a condition.
func (o Object) Condition(kind string) (status, message string) {
	conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	for _, c := range conditions {
		fields, _ := c.(map[string]any)
		if name, _ := fields["type"].(string); strings.EqualFold(name, kind) { // as kubectl wait does
			status, _ = fields["status"].(string)
			message, _ = fields["message"].(string)
			return status, message
		}
	}
	return "", ""
}

// Into fills a typed object.
func (o Object) Into(typed any) error {
	return runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, typed)
}

// Report prints what happened to one object: "deployment.apps/web created", or
// the object itself with -o. A line that cannot be written fails the command only at its end, and not between two changes.
func Report(a *client.App, output string, r client.Resource, o *unstructured.Unstructured, verb string) error {
	switch output {
	case "":
		term.Fprintf(a.Out, "%s %s\n", r.Name(o.GetName()), verb)
		return nil
	case "name":
		term.Fprintf(a.Out, "%s\n", r.Name(o.GetName()))
		return nil
	}
	return term.Print(a.Out, output, o.Object)
}

// PatchOne sends a patch and reports it.
func PatchOne(ctx context.Context, a *client.App, c *client.Client, p client.Item, kind types.PatchType, patch any, output, verb string) error {
	body, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	changed, err := c.DoObject(ctx, client.Request{Method: http.MethodPatch, Path: p.Path(), ContentType: string(kind), Body: body})
	if err != nil {
		return err
	}
	return Report(a, output, p.Resource, changed, verb)
}

// WantedReplicas is spec.replicas, or its default.
func WantedReplicas(n *int32) int32 {
	if n == nil {
		return 1
	}
	return *n
}
