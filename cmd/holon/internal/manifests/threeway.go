package manifests

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"reflect"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	kjson "sigs.k8s.io/json"

	"holon/cmd/holon/client"
	"holon/crdt/state/schema"
)

// withLastApplied returns the object with its own text in the annotation from
// which the next apply learns what this one had set.
func withLastApplied(o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	u := o.DeepCopy()
	annotations := u.GetAnnotations()
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	if annotations == nil {
		annotations = map[string]string{}
	}
	// An empty map, not none, as kubectl has it: then the two agree on what was applied.
	u.SetAnnotations(annotations)
	plain, err := u.MarshalJSON()
	if err != nil {
		return nil, err
	}
	annotations[corev1.LastAppliedConfigAnnotation] = string(plain)
	if validation.ValidateAnnotationsSize(annotations) != nil {
		return nil, fmt.Errorf("apply stores the whole object in an annotation, and this one is too large for that (%d bytes; at most "+
			"%d for all annotations together); use --server-side, which does not need it",
			len(plain), validation.TotalAnnotationSizeLimitB)
	}
	u.SetAnnotations(annotations)
	return u, nil
}

// lastApplied returns what the former apply had set, nil if there was none.
func lastApplied(current *unstructured.Unstructured) (map[string]any, error) {
	text := current.GetAnnotations()[corev1.LastAppliedConfigAnnotation]
	if text == "" {
		return nil, nil
	}
	var was map[string]any
	if err := utiljson.Unmarshal([]byte(text), &was); err != nil {
		return nil, fmt.Errorf("cannot read the annotation %s (%w); remove it and apply again", corev1.LastAppliedConfigAnnotation, err)
	}
	return was, nil
}

// threeWay gives what current becomes when a manifest is applied, and the merge patch
// (RFC 7396) for that; an empty one changes nothing. Such a patch replaces lists, so it holds
// only for the version that it was made of if there is one in it.
func threeWay(
	r client.Resource, manifest, current *unstructured.Unstructured,
) (next *unstructured.Unstructured, patch map[string]any, err error) {
	was, err := lastApplied(current)
	if err != nil {
		return nil, nil, err
	}
	now := manifest.DeepCopy().Object
	for _, text := range []map[string]any{was, now} {
		dropDerived(text)
		if r.Kind == "Secret" && r.Group == "" {
			stringsToData(text)
		}
	}
	next = &unstructured.Unstructured{Object: reapplyFields(schema.Of(r.GroupResource()), was, now, current.Object)}
	patch = mergePatch(current.Object, next.Object)
	if hasList(patch) && next.GetResourceVersion() == current.GetResourceVersion() {
		err = unstructured.SetNestedField(patch, current.GetResourceVersion(), "metadata", "resourceVersion")
	}
	return next, patch, err
}

// dropDerived removes what a saved answer of the API has and nobody can set.
func dropDerived(text map[string]any) {
	delete(text, "status")
	if m, ok := text["metadata"].(map[string]any); ok {
		for _, name := range []string{"creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "generation", "managedFields", "selfLink"} {
			delete(m, name)
		}
	}
}

// stringsToData moves what a Secret has as text to where the server keeps it, or a key that is
// gone from stringData would stay in data.
func stringsToData(secret map[string]any) {
	data := map[string]any{}
	for name, value := range fieldsOf(secret, "data") {
		data[name] = value
		if text, ok := value.(string); ok {
			if plain, err := base64.StdEncoding.DecodeString(text); err == nil { // which may be wrapped
				data[name] = base64.StdEncoding.EncodeToString(plain)
			}
		}
	}
	strings := fieldsOf(secret, "stringData")
	for name, value := range strings {
		if text, ok := value.(string); ok { // else it is for the server to refuse
			data[name] = base64.StdEncoding.EncodeToString([]byte(text))
			delete(strings, name)
		}
	}
	if len(strings) == 0 {
		delete(secret, "stringData")
	}
	if len(data) > 0 {
		secret["data"] = data
	}
}

func fieldsOf(o map[string]any, name string) map[string]any {
	fields, _ := o[name].(map[string]any)
	return fields
}

func mergePatch(from, to map[string]any) map[string]any {
	patch := map[string]any{}
	for name := range from {
		if _, stays := to[name]; !stays {
			patch[name] = nil
		}
	}
	for name, value := range to {
		old, isOld := from[name].(map[string]any)
		fields, isNew := value.(map[string]any)
		switch {
		case reflect.DeepEqual(from[name], value):
		case isOld && isNew:
			patch[name] = mergePatch(old, fields)
		default:
			patch[name] = value
		}
	}
	return patch
}

func hasList(patch map[string]any) bool {
	for _, value := range patch {
		switch value := value.(type) {
		case []any:
			return true
		case map[string]any:
			if hasList(value) {
				return true
			}
		}
	}
	return false
}

// validateStrict refuses fields that the Go type of a kind does not know, all
// documents at once. The server checks again, with what it really honours.
func validateStrict(docs []document, resources []client.Resource) error {
	var problems []error
	for i, d := range docs {
		empty := resources[i].NewObject()
		if empty == nil {
			continue
		}
		if err := unknownFields(empty, d.object); err != nil {
			problems = append(problems, fmt.Errorf("%s: %s %q: %w", d.source, resources[i].Kind, d.object.GetName(), err))
		}
	}
	return errors.Join(problems...)
}

func unknownFields(into runtime.Object, o *unstructured.Unstructured) error {
	data, err := o.MarshalJSON()
	if err != nil {
		return err
	}
	strict, err := kjson.UnmarshalStrict(bytes.TrimSpace(data), into)
	if err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	if len(strict) > 0 {
		return fmt.Errorf("%w (use --validate=warn to send it anyway)", errors.Join(strict...))
	}
	return nil
}
