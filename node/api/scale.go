package api

import (
	"context"
	"fmt"
	"net/http"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/custom"
	"holon/node/internal/kube/route"
)

// scale serves the scale subresource of what has replicas: their number, and nothing else.
func (s *Server) scale(w http.ResponseWriter, r *http.Request, t *target) error {
	switch r.Method {
	case http.MethodGet:
		o, err := t.find(s.config.Cache)
		if err != nil {
			return err
		}
		return s.respondScale(w, r, t, o)
	case http.MethodPut, http.MethodPatch:
		return s.setScale(w, r, t)
	}
	return notAllowed(t, r.Method, "")
}

func (s *Server) setScale(w http.ResponseWriter, r *http.Request, t *target) error {
	opts, err := writeOptionsOf(r)
	if err != nil {
		return err
	}
	wish, err := scaleWishOf(w, r)
	if err != nil {
		return err
	}
	for try := 1; ; try++ {
		current, err := t.find(s.config.Cache)
		if err != nil {
			return err
		}
		stored, exact, err := s.scaleOnce(r.Context(), t, current, wish, opts, warningsTo(w))
		if apierrors.IsConflict(err) && !exact && try < patchTries {
			awaitShown(r.Context(), s.config.Cache, t.key(), func(o cache.Object, there bool) bool { return !there || o.Token != current.Token })
			continue
		}
		if err != nil {
			return err
		}
		return s.respondScale(w, r, t, stored)
	}
}

// scaleWish is what a client wants, as a function of the present state. exact says that it insists on a resourceVersion.
type scaleWish func(present *autoscalingv1.Scale) (next *autoscalingv1.Scale, exact bool, err error)

func (s *Server) scaleOnce(
	ctx context.Context, t *target, current cache.Object, wish scaleWish, opts writeOptions, warn *warnings,
) (stored cache.Object, exact bool, err error) {
	opened, err := s.forms.open(t.kind, current)
	if err != nil {
		return stored, false, err
	}
	present, err := scaleOf(t.kind, opened)
	if err != nil {
		return stored, false, err
	}
	next, exact, err := wish(present)
	if err == nil {
		next, err = s.admitScale(ctx, t, present, next, opts, warn)
	}
	if err != nil {
		return stored, true, err
	}
	scaled, err := rescaled(t.kind, opened, next)
	if err != nil {
		return stored, exact, apierrors.NewInternalError(err)
	}
	opts.unconditional = !exact
	stored, err = s.replace(ctx, t, current, scaled, opts, warn)
	return stored, exact, err
}

// admitScale is next as webhooks and policies allow it.
func (s *Server) admitScale(ctx context.Context, t *target, present, next *autoscalingv1.Scale, opts writeOptions, warn *warnings) (*autoscalingv1.Scale, error) {
	old, err := kinds.ToMap(present)
	if err != nil {
		return nil, err
	}
	admit := s.admitWrite(ctx, t, &cache.Object{Source: cache.Decoded(old)}, opts, warn)
	obj, err := admit.mutate(ctx, next)
	if err != nil {
		return nil, err
	}
	if next = obj.(*autoscalingv1.Scale); next.Spec.Replicas < 0 {
		return nil, apierrors.NewInvalid(kinds.ScaleKind.GroupKind(), t.name, field.ErrorList{field.Invalid(
			field.NewPath("spec", "replicas"), next.Spec.Replicas, "must be greater than or equal to 0")})
	}
	value, err := kinds.ToMap(next)
	if err != nil {
		return nil, err
	}
	return next, admit.validate(ctx, value)
}

// rescaled is an object with the replicas that a Scale asks for.
func rescaled(k *kinds.Kind, current cache.Object, to *autoscalingv1.Scale) (runtime.Object, error) {
	obj := k.Make()
	if err := kinds.IntoGo(current.Value(), obj); err != nil {
		return nil, err
	}
	if v := custom.Of(k); v != nil {
		wanted, _, _ := v.Scale()
		if err := unstructured.SetNestedField(obj.(*unstructured.Unstructured).Object, int64(to.Spec.Replicas), wanted...); err != nil {
			return nil, err
		}
	} else if replicas := replicasIn(obj); replicas != nil {
		*replicas = &to.Spec.Replicas
	}
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil, err
	}
	m.SetResourceVersion(to.ResourceVersion)
	m.SetUID(to.UID)
	return obj, nil
}

func scaleWishOf(w http.ResponseWriter, r *http.Request) (scaleWish, error) {
	if r.Method == http.MethodPut {
		body, err := route.ReadBody(w, r)
		if err != nil {
			return nil, err
		}
		scale := &autoscalingv1.Scale{}
		if _, err := decode(r, body, kinds.ScaleKind, scale); err != nil {
			return nil, err
		}
		return func(*autoscalingv1.Scale) (*autoscalingv1.Scale, bool, error) {
			return scale, scale.ResourceVersion != "", nil
		}, nil
	}
	p, err := patcherOf(w, r, kinds.ScaleKind, func() runtime.Object { return &autoscalingv1.Scale{} })
	if err != nil {
		return nil, err
	}
	return func(present *autoscalingv1.Scale) (*autoscalingv1.Scale, bool, error) {
		original, err := kinds.ToMap(present)
		if err != nil {
			return nil, false, err
		}
		patched, err := p.apply(original)
		if err != nil {
			return nil, false, err
		}
		scale := &autoscalingv1.Scale{}
		if err := kinds.IntoGo(patched, scale); err != nil {
			return nil, false, apierrors.NewBadRequest(fmt.Sprintf("the patched object is not a Scale: %v", err))
		}
		return scale, p.conditional() || scale.ResourceVersion != present.ResourceVersion, nil
	}, nil
}

func (s *Server) respondScale(w http.ResponseWriter, r *http.Request, t *target, o cache.Object) error {
	o, err := s.forms.open(t.kind, o)
	if err != nil {
		return err
	}
	scale, err := scaleOf(t.kind, o)
	if err != nil {
		return err
	}
	writeObject(w, r, http.StatusOK, scale)
	return nil
}

func scaleOf(k *kinds.Kind, o cache.Object) (*autoscalingv1.Scale, error) {
	u := &unstructured.Unstructured{Object: o.WithVersion()}
	scale := &autoscalingv1.Scale{
		TypeMeta: metav1.TypeMeta{Kind: kinds.ScaleKind.Kind, APIVersion: kinds.ScaleKind.GroupVersion().String()},
		ObjectMeta: metav1.ObjectMeta{
			Name: u.GetName(), Namespace: u.GetNamespace(), UID: u.GetUID(), ResourceVersion: u.GetResourceVersion(), CreationTimestamp: u.GetCreationTimestamp(),
		},
	}
	if v := custom.Of(k); v != nil {
		wanted, observed, selector := v.Scale()
		spec, _, _ := unstructured.NestedInt64(u.Object, wanted...) // validation has seen to their types and sizes
		status, _, _ := unstructured.NestedInt64(u.Object, observed...)
		scale.Spec.Replicas, scale.Status.Replicas = int32(spec), int32(status)
		scale.Status.Selector, _, _ = unstructured.NestedString(u.Object, selector...)
		return scale, nil
	}
	d := &appsv1.Deployment{} // of the others what is read here is spelled alike
	if err := kinds.IntoGo(u.Object, d); err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	if o.Resource == state.ReplicationControllers { // but for this
		labels, _, err := unstructured.NestedStringMap(u.Object, "spec", "selector")
		if err != nil {
			return nil, apierrors.NewInternalError(err)
		}
		d.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	}
	selector, err := metav1.LabelSelectorAsSelector(d.Spec.Selector)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	scale.Spec.Replicas, scale.Status = kinds.Deref(d.Spec.Replicas), autoscalingv1.ScaleStatus{Replicas: d.Status.Replicas, Selector: selector.String()}
	return scale, nil
}
