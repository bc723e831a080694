package api

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/admission"
	"holon/node/internal/kube/route"
	"holon/node/internal/kube/webhook"
)

// admitter is the admission of one request. It is nil if no webhook and no policy is about that, and then admits all.
type admitter struct {
	chain *admission.Chain
	admission.Request
}

func (s *Server) admitterOf(ctx context.Context, t *target, op admissionv1.Operation, dryRun bool, warn *warnings) *admitter {
	r := admission.Request{
		Operation: op, Kind: t.kind, Subresource: t.sub, Namespace: t.namespace, Name: t.name, DryRun: dryRun, User: access.UserOf(ctx).User, Warn: warn.say,
	}
	if !s.admission.Concerns(&r) {
		return nil
	}
	if sub := t.kind.Subresource(t.sub); sub != nil && t.sub != "status" {
		r.Speaks = sub.Gvk
	}
	return &admitter{s.admission, r}
}

// admitWrite is for a create, or for an update of old.
func (s *Server) admitWrite(ctx context.Context, t *target, old *cache.Object, opts writeOptions, warn *warnings) *admitter {
	op, kind := admissionv1.Create, "CreateOptions"
	if old != nil {
		op, kind = admissionv1.Update, "UpdateOptions"
	}
	a := s.admitterOf(ctx, t, op, opts.dryRun, warn)
	if a == nil {
		return nil
	}
	options := &metav1.UpdateOptions{FieldManager: opts.manager, FieldValidation: opts.validation} // which has the fields of CreateOptions
	if options.APIVersion, options.Kind = metav1.SchemeGroupVersion.String(), kind; opts.dryRun {
		options.DryRun = []string{metav1.DryRunAll}
	}
	if a.Options = options; old != nil {
		a.Old = old.WithVersion()
	}
	return a
}

// mutate is obj as the mutating webhooks want it. They see it with its defaults.
func (a *admitter) mutate(ctx context.Context, obj runtime.Object) (runtime.Object, error) {
	if a == nil {
		return obj, nil
	}
	k, next := a.Kind, obj.DeepCopyObject()
	if !a.Speaks.Empty() {
		k = &kinds.Kind{GroupVersionKind: a.Speaks, Make: func() runtime.Object { return kinds.NewObject(a.Speaks) }}
	}
	complete := func() (map[string]any, error) {
		if k.Defaults != nil {
			k.Defaults(next)
		}
		return kinds.ToMap(next)
	}
	a.Tidy = func(value map[string]any) (_ map[string]any, err error) {
		if next, err = typedOf(k, value, "patched", writeOptions{validation: metav1.FieldValidationIgnore}, nil); err != nil {
			return nil, err
		}
		return complete()
	}
	var err error
	if a.Object, err = complete(); err != nil {
		return nil, err
	}
	if changed, err := a.chain.Mutate(ctx, &a.Request); err != nil || !changed {
		return obj, err
	}
	was, _ := meta.Accessor(obj) // all that is written has metadata
	is, _ := meta.Accessor(next)
	if is.GetNamespace() != was.GetNamespace() || a.Old != nil && is.GetName() != was.GetName() {
		return nil, apierrors.NewBadRequest("a mutating webhook has changed the object's name or namespace")
	}
	is.SetManagedFields(nil)
	return next, nil
}

// validate asks about the object as it would be stored.
func (a *admitter) validate(ctx context.Context, value map[string]any) error {
	if a == nil {
		return nil
	}
	rv, _ := parseRV(cache.MetaString(a.Old, "resourceVersion")) // this server's own
	a.Object, a.Name = cache.Object{RV: rv, Source: cache.Decoded(value)}.WithVersion(), cache.MetaString(value, "name")
	return a.chain.Validate(ctx, &a.Request)
}

// allow asks all webhooks and policies about a request that none can change.
func (a *admitter) allow(ctx context.Context) error {
	if _, err := a.chain.Mutate(ctx, &a.Request); err != nil {
		return err
	}
	return a.chain.Validate(ctx, &a.Request)
}

func (s *Server) admitDelete(ctx context.Context, t *target, o cache.Object, opts *metav1.DeleteOptions, warn *warnings) error {
	a := s.admitterOf(ctx, t, admissionv1.Delete, len(opts.DryRun) > 0, warn)
	if a == nil {
		return nil
	}
	old, err := s.forms.open(t.kind, o)
	if err != nil {
		return err
	}
	options := opts.DeepCopy()
	options.APIVersion, options.Kind = metav1.SchemeGroupVersion.String(), "DeleteOptions"
	a.Old, a.Options = old.WithVersion(), options
	return a.allow(ctx)
}

// actions are the subresources that do something, but store no object.
var actions = map[string]admissionv1.Operation{
	"exec": admissionv1.Connect, "attach": admissionv1.Connect, "portforward": admissionv1.Connect, proxySub: admissionv1.Connect,
	"eviction": admissionv1.Create, "token": admissionv1.Create,
}

func (s *Server) admitAction(w http.ResponseWriter, r *http.Request, t *target) error {
	op, acts := actions[t.sub]
	if !acts {
		return nil
	}
	if t.sub == "exec" {
		if err := s.judgeExec(t, execOf(r).User); err != nil {
			return err
		}
	}
	a := s.admitterOf(r.Context(), t, op, r.URL.Query().Has("dryRun"), warningsTo(w))
	if a == nil {
		return nil
	}
	a.Object = map[string]any{"apiVersion": a.Speaks.GroupVersion().String(), "kind": a.Speaks.Kind}
	if op == admissionv1.Create {
		a.Object["metadata"] = map[string]any{"namespace": t.namespace, "name": t.name}
	} else if t.sub == "exec" || t.sub == "attach" {
		a.Object["container"], a.Object["command"] = r.URL.Query().Get("container"), execOf(r).Command
		for _, stream := range []string{"stdin", "stdout", "stderr", "tty"} {
			a.Object[stream] = route.IsTrue(r, stream)
		}
	}
	return a.allow(r.Context())
}

// dialWebhook implements webhook.Caller.Dial. The node calls in its own name, whoever has asked it.
func (h *streamHandlers) dialWebhook(ctx context.Context, open *sync.WaitGroup, to webhook.Service) (net.Conn, error) {
	pod := &target{kind: kinds.Builtin().Named(state.Services), namespace: to.Namespace, name: to.Name}
	port, err := h.portBehind(ctx, pod, strconv.Itoa(int(to.Port)))
	if err != nil {
		return nil, fmt.Errorf("no ready pod of the Service %s/%s is in reach of this node: %w", to.Namespace, to.Name, err)
	}
	return h.dialPod(ctx, open, pod, port, access.Owner), nil
}
