package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/admission"
	"holon/node/internal/kube/limits"
)

// TemplateKeeper is a Backend that holds back the templates of workloads until the webhooks for Pods have seen them.
type TemplateKeeper interface {
	// Unadmitted delivers the templates that this node is to ask about, all of them, whenever they change.
	Unadmitted() <-chan []holonv1.Unadmitted
	// AdmitTemplate stores a verdict.
	AdmitTemplate(context.Context, holonv1.TemplateVerdict) error
}

const (
	admittingMax = 8 // templates at once
	// A template that was refused is tried again, since a webhook may have been down, or a rule may have changed.
	admitAgainFirst = time.Second
	admitAgainMax   = 30 * time.Second
)

// attempts is how it has gone with one template.
type attempts struct {
	holonv1.Unadmitted
	busy  bool // being asked about, or admitted
	next  time.Time
	pause time.Duration
}

// admitTemplates asks about the templates that wait, until ctx ends. It does so outside of the request that wrote them: a chart
// that brings its own webhook could not be installed otherwise.
func (s *Server) admitTemplates(ctx context.Context, keeper TemplateKeeper) {
	var calls sync.WaitGroup
	defer calls.Wait()
	type outcome struct {
		of       *attempts
		admitted bool
	}
	waiting, ended, running := map[string]*attempts{}, make(chan outcome, admittingMax), 0
	for {
		var soonest time.Time
		for _, a := range waiting {
			switch {
			case a.busy || running == admittingMax:
			case !time.Now().Before(a.next):
				a.busy, running = true, running+1
				calls.Go(func() { ended <- outcome{a, s.admitTemplate(ctx, keeper, a.Unadmitted)} })
			case soonest.IsZero() || a.next.Before(soonest):
				soonest = a.next
			}
		}
		var due <-chan time.Time
		if !soonest.IsZero() {
			due = time.After(time.Until(soonest))
		}
		select {
		case <-ctx.Done():
			return
		case <-due:
		case list := <-keeper.Unadmitted():
			before := maps.Clone(waiting)
			clear(waiting)
			for _, u := range list {
				if waiting[u.UID+u.Of] = before[u.UID+u.Of]; before[u.UID+u.Of] == nil {
					waiting[u.UID+u.Of] = &attempts{Unadmitted: u}
				}
			}
		case o := <-ended:
			// One that was admitted leaves the list. If it has come back by then, as after a merge, it is asked about again.
			o.of.pause = min(max(2*o.of.pause, admitAgainFirst), admitAgainMax)
			if o.admitted {
				o.of.pause = admitAgainMax
			}
			o.of.busy, o.of.next, running = false, time.Now().Add(o.of.pause), running-1
		}
	}
}

// admitTemplate reports whether the template is admitted.
func (s *Server) admitTemplate(ctx context.Context, keeper TemplateKeeper, u holonv1.Unadmitted) bool {
	k := kinds.Builtin().Named(u.Resource)
	stored, there := s.config.Cache.Get(u.Key)
	obj := k.Make()
	if !there || kinds.IntoGo(stored.Value(), obj) != nil {
		return false
	}
	*admission.TemplateOf(obj) = *u.Template.DeepCopy()
	verdict := holonv1.TemplateVerdict{Unadmitted: u}
	if err := s.judgeTemplate(ctx, k, obj, &verdict); err != nil {
		verdict.Refusal = "its pods are refused: " + err.Error()
	}
	if ctx.Err() != nil {
		return false // the refusal is only that this node stops
	}
	err := keeper.AdmitTemplate(ctx, verdict)
	if err != nil && ctx.Err() == nil {
		s.log.Warn("cannot store what webhooks have made of a template", "resource", u.Resource, "namespace", u.Namespace, "name", u.Name, "error", err)
		verdict.Refusal, verdict.Admitted = "what webhooks have made of its template cannot be stored: "+err.Error(), nil
		_ = keeper.AdmitTemplate(ctx, verdict) // so that its author hears of it, unless nothing can be stored
	}
	return err == nil && verdict.Refusal == ""
}

// judgeTemplate takes the sample pod of a workload through all that a new Pod passes, and fills in the verdict.
func (s *Server) judgeTemplate(ctx context.Context, k *kinds.Kind, obj runtime.Object, v *holonv1.TemplateVerdict) error {
	sample, unheard := admission.SampleOf(obj), &warnings{}
	request, err := s.sampleRequest(sample, unheard)
	if err != nil {
		return err
	}
	pod, template := sample.Pod, v.Template
	mutating, validating := s.admission.Webhooks(request)
	if !s.follows(defaults.AdmitTemplates) {
		return s.secure(ctx, pod, true, unheard)
	}
	request.Name, request.Skipped = "", func(webhook string) { v.Skipped = append(v.Skipped, webhook) }
	admit := &admitter{s.admission, *request}
	mutated, err := admit.mutate(ctx, pod)
	if err != nil {
		return err
	}
	if mutated != runtime.Object(pod) {
		pod = mutated.(*corev1.Pod)
		if _, err := limits.Complete(s.config.Cache.Now(), pod.Namespace, pod, nil); err != nil {
			return err
		}
		template = sample.Template(pod)
		if err := validWith(k, obj, template); err != nil {
			return fmt.Errorf("what webhooks have made of it is invalid: %w", err)
		}
	}
	if err := s.secure(ctx, pod, true, unheard); err != nil {
		return err
	}
	pod = pod.DeepCopy()
	admit.Kind.Defaults(pod)
	pod.Name, pod.CreationTimestamp = generateName(pod.GenerateName), metav1.Now()
	value, err := kinds.ToMap(pod)
	if err == nil {
		err = admit.validate(ctx, value)
	}
	if err == nil && (mutating || validating) {
		v.Admitted = template
	}
	return err
}

// validWith fails unless a workload could have been written with another template.
func validWith(k *kinds.Kind, obj runtime.Object, template *corev1.PodTemplateSpec) error {
	*admission.TemplateOf(obj) = *template
	value, err := kinds.ToMap(obj)
	if err != nil {
		return err
	}
	delete(value, "status")
	value["metadata"] = clientMetadata(value, nil)
	return errors.Join(valid.First(append(k.Fields.Review(value, func(string, ...any) {}), k.Validate(obj)...)).ToAggregate())
}

// admitFiles asks about a request that reads or replaces the files of a claim. To a rule that is a connection to the claim's subresource,
// and also an exec, since it takes the same right and gives the same power.
func (s *Server) admitFiles(ctx context.Context, namespace, claim, sub string, warn *warnings) error {
	for _, t := range []*target{
		{kind: kinds.Builtin().Named(state.Claims), namespace: namespace, name: claim, sub: sub},
		{kind: kinds.Builtin().Named(state.Pods), namespace: namespace, sub: "exec"},
	} {
		a := s.admitterOf(ctx, t, admissionv1.Connect, false, warn)
		if a == nil {
			continue
		}
		a.Speaks = corev1.SchemeGroupVersion.WithKind("PodExecOptions")
		a.Object = map[string]any{
			"apiVersion": "v1", "kind": a.Speaks.Kind, "container": "", "command": []any{"holon", "volume", sub, claim},
			"stdin": sub != "export", "stdout": sub == "export", "stderr": false, "tty": false,
		}
		if err := a.allow(ctx); err != nil {
			return err
		}
	}
	return nil
}
