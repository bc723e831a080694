package custom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state/valid"
	"holon/node/api/kinds"
	"holon/node/internal/kube/webhook"
)

const (
	convertAtOnce  = 50 // objects in one call
	convertTimeout = 30 * time.Second
)

// Convert replaces those objects that are of other versions of the kind.
func (v *Version) Convert(ctx context.Context, call *webhook.Caller, values []map[string]any) error {
	var others []int
	for i, value := range values {
		if value["apiVersion"] != v.apiVersion() {
			others = append(others, i)
		}
	}
	if len(others) == 0 {
		return nil
	}
	s, err := v.shaped()
	if err != nil {
		return err
	}
	for some := range slices.Chunk(others, convertAtOnce) {
		if v.of.converts() {
			if err := v.askWebhook(ctx, call, values, some); err != nil {
				return fmt.Errorf("conversion webhook for %s to %s failed: %w", v.of.Resource, v.spec.Name, err)
			}
		}
		for _, i := range some {
			values[i]["apiVersion"] = v.apiVersion()
			s.prune(values[i])
		}
	}
	return nil
}

type conversionReview struct {
	metav1.TypeMeta `json:",inline"`
	Request         *conversion `json:"request,omitempty"`
	Response        *conversion `json:"response,omitempty"`
}

type conversion struct {
	UID       string           `json:"uid"`
	Desired   string           `json:"desiredAPIVersion,omitempty"`
	Objects   []map[string]any `json:"objects,omitempty"`
	Converted []map[string]any `json:"convertedObjects,omitempty"`
	Result    *metav1.Status   `json:"result,omitempty"`
}

func (v *Version) askWebhook(ctx context.Context, call *webhook.Caller, values []map[string]any, some []int) error {
	hook := v.of.spec.Conversion.Webhook
	to := webhook.Target{URL: kinds.Deref(hook.ClientConfig.URL), CABundle: hook.ClientConfig.CABundle}
	if s := hook.ClientConfig.Service; s != nil {
		to.Service, to.Path = webhook.Service{Namespace: s.Namespace, Name: s.Name, Port: kinds.Deref(s.Port)}, kinds.Deref(s.Path)
	}
	ask := conversionReview{Request: &conversion{UID: string(uuid.NewUUID()), Desired: v.apiVersion()}}
	ask.APIVersion, ask.Kind = "apiextensions.k8s.io/"+valid.ReviewVersion(hook.ConversionReviewVersions), "ConversionReview"
	for _, i := range some {
		ask.Request.Objects = append(ask.Request.Objects, values[i])
	}
	var answer conversionReview
	if err := call.Call(ctx, to, convertTimeout, ask, &answer); err != nil {
		return err
	}
	switch r := answer.Response; {
	case r == nil || r.UID != ask.Request.UID:
		return errors.New("its answer has no response to this request")
	case kinds.Deref(r.Result).Status != metav1.StatusSuccess:
		return errors.New(cmp.Or(kinds.Deref(r.Result).Message, "it reports no success"))
	case len(r.Converted) != len(some):
		return fmt.Errorf("it returned %d objects for %d", len(r.Converted), len(some))
	}
	for n, i := range some {
		converted := answer.Response.Converted[n]
		if err := v.restoreMetadata(converted, values[i]); err != nil {
			return err
		}
		values[i] = converted
	}
	return nil
}

// restoreMetadata lets a conversion change only labels and annotations.
func (v *Version) restoreMetadata(converted, original map[string]any) error {
	is, was := unstructured.Unstructured{Object: converted}, unstructured.Unstructured{Object: original}
	if is.GetAPIVersion() != v.apiVersion() || is.GetKind() != was.GetKind() || is.GetName() != was.GetName() ||
		is.GetNamespace() != was.GetNamespace() || is.GetUID() != was.GetUID() {
		return fmt.Errorf("for %s it returned another object, or another version", was.GetName())
	}
	labels, notes, at := is.GetLabels(), is.GetAnnotations(), field.NewPath("metadata")
	converted["metadata"] = original["metadata"]
	is.SetLabels(labels)
	is.SetAnnotations(notes)
	return append(metavalidation.ValidateLabels(labels, at.Child("labels")), apivalidation.ValidateAnnotations(notes, at.Child("annotations"))...).ToAggregate()
}
