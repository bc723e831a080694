// Package putback writes a saved object back to a cluster by ordinary requests, for `holon snapshot restore` and `holon restore`.
package putback

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
)

// Change is what a restore does to one object.
type Change struct {
	client.Item
	Current *unstructured.Unstructured // nil: there is none
	Desired *unstructured.Unstructured
	Fields  []FieldChange
}

// Verb is create, change or unchanged.
func (c *Change) Verb() string {
	switch {
	case c.Current == nil:
		return "create"
	case len(c.Fields) == 0:
		return "unchanged"
	}
	return "change"
}

// FullName is how a change is printed: with its namespace where it is not the
// one that the user is in.
func (c *Change) FullName(namespace string) string {
	name := c.Name(c.Object.GetName())
	if ns := c.Object.GetNamespace(); ns != "" && ns != namespace {
		name += " -n " + ns
	}
	return name
}

// Compare compares an object of the snapshot with the cluster's.
func Compare(ctx context.Context, c *client.Client, p client.Item) (*Change, error) {
	current, err := typed.Object(ctx, c, p.Path())
	if apierrors.IsNotFound(err) {
		return &Change{Item: p, Desired: p.Object}, nil
	}
	if err != nil {
		return nil, err
	}
	desired := merge(current, p.Object)
	return &Change{Item: p, Current: current, Desired: desired, Fields: diff(current.Object, desired.Object)}, nil
}

// merge is current with what users decide as the snapshot has it: labels
// and everything outside of metadata and status. Annotations of the snapshot are
// set and others stay: holon shows some that are stored nowhere. A pod stays where
// it is, and a claim keeps its volume.
func merge(current, saved *unstructured.Unstructured) *unstructured.Unstructured {
	out := current.DeepCopy()
	for field := range current.Object {
		if !slices.Contains([]string{"apiVersion", "kind", "metadata", "status"}, field) {
			delete(out.Object, field)
		}
	}
	from := saved.DeepCopy()
	for field, value := range from.Object {
		if !slices.Contains([]string{"apiVersion", "kind", "metadata", "status"}, field) {
			out.Object[field] = value
		}
	}
	out.SetLabels(from.GetLabels())
	notes := out.GetAnnotations()
	if notes == nil {
		notes = map[string]string{}
	}
	maps.Copy(notes, from.GetAnnotations())
	if len(notes) > 0 {
		out.SetAnnotations(notes)
	}
	if volume, bound, _ := unstructured.NestedString(current.Object, "spec", "volumeName"); bound && current.GetKind() == "PersistentVolumeClaim" {
		_ = unstructured.SetNestedField(out.Object, volume, "spec", "volumeName")
	}
	node, placed, _ := unstructured.NestedString(current.Object, "spec", "nodeName")
	if _, asked, _ := unstructured.NestedString(out.Object, "spec", "nodeName"); placed && !asked && current.GetKind() == "Pod" {
		_ = unstructured.SetNestedField(out.Object, node, "spec", "nodeName")
	}
	return out
}

// Write writes one object and compares again if somebody changed it meanwhile.
func Write(ctx context.Context, c *client.Client, i *Change) (verb string, err error) {
	query := url.Values{"fieldManager": {"holon-restore"}, "fieldValidation": {"Warn"}}
	for retry := 0; ; retry++ {
		r := client.Request{Query: query}
		switch i.Verb() {
		case "unchanged":
			return "unchanged", nil
		case "create":
			verb, r.Method, r.Path = "created", http.MethodPost, i.Resource.Path(i.Object.GetNamespace(), "")
		default:
			verb, r.Method, r.Path = "changed", http.MethodPut, i.Path()
		}
		if r.Body, err = i.Desired.MarshalJSON(); err != nil {
			return "", err
		}
		_, err = c.DoObject(ctx, r)
		if !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) || retry == client.MaxConflictRetries {
			return verb, err
		}
		if i, err = Compare(ctx, c, i.Item); err != nil {
			return "", err
		}
	}
}
