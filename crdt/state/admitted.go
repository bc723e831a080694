package state

import (
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
)

// Webhooks for Pods are asked once about each template of a workload, and never about a run. The answer is kept beside the user's
// template, which stays as it was written. A workload without AdmittedPath runs its template as it is.
const (
	// AdmittedPath is the hidden register with an Admitted. While that is of another template than the workload's, the pods stay as it says.
	AdmittedPath = "#admitted"
	// RefusedPath is the hidden register with a Refused.
	RefusedPath = "#refused"
)

// Admitted is what admission has made of a template.
type Admitted struct {
	Of       string                  `json:"of,omitempty"`       // the RevisionHash of the template as it was written
	Template *corev1.PodTemplateSpec `json:"template,omitempty"` // nil: none was admitted yet
	Skipped  []string                `json:"skipped,omitempty"`  // the webhooks that failed, and may be ignored
}

// Refused is why a template was not admitted when that was last tried.
type Refused struct {
	Of  string `json:"of"`
	Why string `json:"why"`
}

// Admission is how far the template of a workload or a CronJob has come. It is zero if no webhook has a say.
type Admission struct {
	Written *corev1.PodTemplateSpec // as the user wrote it
	Of      string                  // its RevisionHash
	Pending bool                    // it is not admitted
	None    bool                    // and there is no earlier one to run
	Refusal string                  // while it is pending
	Skipped []string
}

// admissionOf reads the registers. runs is nil if the written template counts, or none.
func admissionOf(key Key, o *crdt.Object, value map[string]any) (a Admission, runs *corev1.PodTemplateSpec, err error) {
	if o.Registers[AdmittedPath].Value == nil {
		return a, nil, nil
	}
	var admitted Admitted
	var refused Refused
	if err := DecodeRegisters(key, o, map[string]any{AdmittedPath: &admitted, RefusedPath: &refused}); err != nil {
		return a, nil, err
	}
	if a.Written, err = templateIn(key, value); err != nil {
		return a, nil, err
	}
	a.Of = RevisionHash(a.Written)
	if a.Pending = admitted.Of != a.Of || admitted.Template == nil; !a.Pending {
		a.Skipped = admitted.Skipped
		return a, admitted.Template, nil
	}
	if refused.Of == a.Of {
		a.Refusal = refused.Why
	}
	// A Job has no rollout that could bring it from an earlier template to this one.
	if a.None = admitted.Template == nil || key.Resource() == Jobs || key.Resource() == CronJobs; a.None {
		return a, nil, nil
	}
	return a, admitted.Template, nil
}

func templatePath(key Key) []string {
	return strings.Split(strings.TrimSuffix(podSpecAt(key.Resource()), "/spec"), "/")[1:]
}

func templateIn(key Key, value map[string]any) (*corev1.PodTemplateSpec, error) {
	for _, field := range templatePath(key) {
		value, _ = value[field].(map[string]any)
	}
	t := &corev1.PodTemplateSpec{}
	if err := Convert(value, t); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return t, nil
}

// withTemplate is a copy of a workload's value with another template.
func withTemplate(value map[string]any, path []string, t *corev1.PodTemplateSpec) map[string]any {
	next := map[string]any{}
	maps.Copy(next, value)
	if inner, _ := value[path[0]].(map[string]any); len(path) > 1 {
		next[path[0]] = withTemplate(inner, path[1:], t)
	} else {
		next[path[0]] = t // whoever reads it converts through JSON
	}
	return next
}

// Unadmitted is the AdmittedPath with which a workload goes on as it is, while its next template waits for admission.
func Unadmitted(key Key, live *crdt.Object) ([]byte, error) {
	value, err := BuildObject(live)
	if err != nil {
		return nil, err
	}
	value, _, _ = running(key, live, value)
	t, err := templateIn(key, value)
	return EncodeRegister(Admitted{Of: RevisionHash(t), Template: t}), err
}

// WithSkipped adds to the face of a workload which webhooks have not seen its pods.
func WithSkipped(face map[string]any, webhooks []string) map[string]any {
	if status := object(face, "status"); len(webhooks) > 0 {
		list, _ := status["conditions"].([]any)
		why := "its template was admitted without the webhook " + strings.Join(webhooks, ", ") + ", which failed and may be ignored"
		status["conditions"] = append(list, condition(WebhookSkipped, true, WebhookSkipped, why))
	}
	return face
}

// WebhookSkipped is the type of that condition.
const WebhookSkipped = "WebhookSkipped"
