package api

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// selector decides which objects of a collection a client asked for.
type selector struct {
	kind   *kinds.Kind
	labels labels.Selector
	fields fields.Selector
	forms  *forms // nil: the objects are judged as they are cached
}

func selectorOf(r *http.Request, t *target) (*selector, error) {
	query := r.URL.Query()
	byLabel, err := labels.Parse(query.Get("labelSelector"))
	if err != nil {
		return nil, apierrors.NewBadRequest("labelSelector: " + err.Error())
	}
	byField, err := fields.ParseSelector(query.Get("fieldSelector"))
	if err != nil {
		return nil, apierrors.NewBadRequest("fieldSelector: " + err.Error())
	}
	for _, q := range byField.Requirements() {
		known := t.kind.Absent || q.Field == "metadata.name" || q.Field == "metadata.namespace" && t.kind.Namespaced ||
			slices.Contains(t.kind.Selectable, q.Field)
		if !known {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("fieldSelector: field label not supported: %s", q.Field))
		}
	}
	if t.name != "" {
		byField = fields.AndSelectors(byField, fields.OneTermEqualSelector("metadata.name", t.name))
	}
	s := &selector{kind: t.kind, labels: byLabel, fields: byField}
	if t.kind.Custom != nil && slices.ContainsFunc(byField.Requirements(), func(q fields.Requirement) bool { return slices.Contains(t.kind.Selectable, q.Field) }) {
		s.forms = t.forms
	}
	return s, nil
}

func (s *selector) matches(o cache.Object) bool {
	is, err := s.judge(o)
	return is || err != nil // so that a list fails with that error, and does not leave the object out
}

// judge fails if an object cannot be converted to the version whose fields are asked for.
func (s *selector) judge(o cache.Object) (matches bool, err error) {
	if !s.labels.Empty() {
		own, _, _ := unstructured.NestedStringMap(o.Value(), "metadata", "labels")
		if !s.labels.Matches(labels.Set(own)) {
			return false, nil
		}
	}
	if s.forms != nil {
		if o, err = s.forms.open(s.kind, o); err != nil {
			return false, err
		}
	}
	return s.fields.Empty() || s.fields.Matches(fieldsOf(o)), nil
}

// all tells a selector that chooses nothing.
func (s *selector) all() bool { return s.labels.Empty() && s.fields.Empty() }

// fieldsOf shows an object's fields to a field selector, as text.
type fieldsOf cache.Object

// Has implements fields.Fields. An absent field counts as empty or false.
func (o fieldsOf) Has(string) bool { return true }

// Get implements fields.Fields.
func (o fieldsOf) Get(path string) string {
	switch path {
	case "metadata.name":
		return o.Name
	case "metadata.namespace":
		return o.Namespace
	}
	whole := cache.Object(o).Value()
	if path == "source" { // of an Event: who tells it
		return sourceOf(whole)
	}
	value, _, _ := unstructured.NestedFieldNoCopy(whole, strings.Split(path, ".")...)
	switch v := value.(type) {
	case nil:
		switch path {
		case "spec.unschedulable", "spec.hostNetwork":
			return "false"
		case "status.replicas":
			return "0"
		}
		return ""
	case string:
		return v
	case bool:
		return strconv.FormatBool(v)
	}
	return fmt.Sprint(value)
}
