package admission

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/uuid"

	"holon/crdt/state/valid"
	"holon/node/api/kinds"
	"holon/node/internal/kube/webhook"
)

// hook is one webhook of a configuration.
type hook struct {
	admissionregistrationv1.ValidatingWebhook
	config     string // as kubectl names it
	again      bool   // it is called once more if a later one changes the object
	matcher    matcher
	conditions []*expression
}

func newHook(config string, w admissionregistrationv1.ValidatingWebhook) *hook {
	h := &hook{ValidatingWebhook: w, config: config, conditions: conditionsOf(w.MatchConditions)}
	h.matcher = matcher{NamespaceSelector: w.NamespaceSelector, ObjectSelector: w.ObjectSelector, MatchPolicy: w.MatchPolicy}
	h.matcher.ResourceRules = make([]admissionregistrationv1.NamedRuleWithOperations, max(len(w.Rules), 1)) // an empty rule names nothing
	for i := range w.Rules {
		h.matcher.ResourceRules[i].RuleWithOperations = w.Rules[i]
	}
	return h
}

// verdict is what came of a webhook. All is nil if the request is none of its business.
type verdict struct {
	asked    *view
	response *admissionv1.AdmissionResponse
	failure  error
}

// consult calls a webhook if a request is its business. It changes nothing, so that several may run at once.
func (c *Chain) consult(ctx context.Context, h *hook, r *Request) (v verdict) {
	as, err := h.matcher.match(r, c.cfg.Cache.Now())
	if as == nil {
		return verdict{failure: err}
	}
	if v.asked, v.failure = c.viewOf(ctx, r, as); v.failure != nil {
		return v
	}
	if len(h.conditions) > 0 {
		if met, err := c.scopeOf(v.asked, nil, nil).all(ctx, h.conditions); !met {
			return verdict{failure: err}
		}
	}
	v.response, v.failure = c.call(ctx, h, v.asked)
	return v
}

func (c *Chain) call(ctx context.Context, h *hook, v *view) (*admissionv1.AdmissionResponse, error) {
	to := webhook.Target{URL: kinds.Deref(h.ClientConfig.URL), CABundle: h.ClientConfig.CABundle}
	if s := h.ClientConfig.Service; s != nil {
		to.Service, to.Path = webhook.Service{Namespace: s.Namespace, Name: s.Name, Port: kinds.Deref(s.Port)}, kinds.Deref(s.Path)
	}
	version := valid.ReviewVersion(h.AdmissionReviewVersions)
	ask := admissionv1.AdmissionReview{TypeMeta: metav1.TypeMeta{APIVersion: admissionv1.GroupName + "/" + version, Kind: "AdmissionReview"}, Request: v.describe()}
	if ask.Request.UID = uuid.NewUUID(); v.object != nil {
		ask.Request.Object.Object = &unstructured.Unstructured{Object: v.object}
	}
	if v.old != nil {
		ask.Request.OldObject.Object = &unstructured.Unstructured{Object: v.old}
	}
	var answer admissionv1.AdmissionReview
	if err := c.cfg.Caller.Call(ctx, to, time.Duration(kinds.Deref(h.TimeoutSeconds))*time.Second, ask, &answer); err != nil {
		return nil, err
	}
	if answer.Response == nil || version == "v1" && answer.Response.UID != ask.Request.UID {
		return nil, errors.New("its answer has no response to this request")
	}
	return answer.Response, nil
}

// heed is the error with which a verdict ends a request, if it does.
func (c *Chain) heed(h *hook, r *Request, v *verdict) error {
	switch {
	case errors.Is(v.failure, webhook.ErrBusy):
		return apierrors.NewTooManyRequests(fmt.Sprintf("webhook %q: %v", h.Name, v.failure), 1)
	case v.failure != nil && kinds.Deref(h.FailurePolicy) == admissionregistrationv1.Ignore:
		c.cfg.Log.Warn("a request has passed without a webhook that may be ignored", "webhook", h.Name, "error", v.failure)
		if r.Skipped != nil {
			r.Skipped(h.Name)
		}
		return nil
	case v.failure != nil:
		return h.failed(v.failure)
	case v.response == nil:
		return nil
	}
	for _, text := range v.response.Warnings {
		r.Warn(fmt.Sprintf("%.*s", warningMax, text))
	}
	if v.response.Allowed {
		return nil
	}
	status := kinds.Deref(v.response.Result)
	status.Status, status.Code = metav1.StatusFailure, min(max(status.Code, http.StatusBadRequest), codeMax)
	status.Message = fmt.Sprintf("admission webhook %q denied the request: %s", h.Name, cmp.Or(status.Message, string(status.Reason), "it gave no reason"))
	return &apierrors.StatusError{ErrStatus: status}
}

const (
	warningMax = 1024 // characters
	codeMax    = 599
)

func (h *hook) failed(cause error) error {
	return apierrors.NewInternalError(fmt.Errorf("failed calling webhook %q: %w; mend it, or delete %s", h.Name, cause, h.config))
}

// mutate applies what one webhook answers to r.Object.
func (c *Chain) mutate(ctx context.Context, h *hook, r *Request) (called, patched bool, err error) {
	v := c.consult(ctx, h, r)
	if err := c.heed(h, r, &v); err != nil || v.response == nil {
		return false, false, err
	}
	next, err := c.patched(ctx, v.asked, v.response.Patch)
	if err != nil { // whatever the failurePolicy: the webhook has spoken, and wants another object than this
		return true, false, h.failed(fmt.Errorf("its patch cannot be applied: %w", err))
	}
	if next == nil || reflect.DeepEqual(next, r.Object) {
		return true, false, nil
	}
	r.Object = next
	return true, true, nil
}

// patched is nil for an empty patch.
func (c *Chain) patched(ctx context.Context, v *view, text []byte) (next map[string]any, err error) {
	if len(text) == 0 {
		return nil, nil
	}
	patch, err := jsonpatch.DecodePatch(text)
	if err != nil || len(patch) == 0 {
		return nil, err
	}
	if v.Tidy == nil {
		return nil, errors.New("this request has no object that could be changed")
	}
	if text, err = json.Marshal(v.object); err == nil {
		text, err = patch.Apply(text)
	}
	if err == nil {
		err = utiljson.Unmarshal(text, &next)
	}
	if err == nil && v.as != v.Kind && v.Speaks.Empty() {
		next, err = c.cfg.Convert(ctx, v.as, v.Kind, next)
	}
	if err != nil {
		return nil, err
	}
	return v.Tidy(next)
}
