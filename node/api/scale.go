package api

import (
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
)

// scale serves the scale subresource of what has replicas: their number, and nothing else.
func (s *Server) scale(w http.ResponseWriter, r *http.Request, t *target) error {
	switch r.Method {
	case http.MethodGet:
		o, err := t.find(s.config.Cache)
		if err != nil {
			return err
		}
		return respondScale(w, r, o)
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
		next, exact, err := wish(current)
		if err != nil {
			return err
		}
		if next.Spec.Replicas < 0 {
			return apierrors.NewInvalid(kinds.ScaleKind.GroupKind(), t.name, field.ErrorList{field.Invalid(
				field.NewPath("spec", "replicas"), next.Spec.Replicas, "must be greater than or equal to 0")})
		}
		scaled, err := rescaled(t.kind, current, next)
		if err != nil {
			return apierrors.NewInternalError(err)
		}
		opts.unconditional = !exact
		stored, err := s.replace(r.Context(), t, current, scaled, opts, warningsTo(w))
		if apierrors.IsConflict(err) && !exact && try < patchTries {
			awaitShown(r.Context(), s.config.Cache, t.key(), func(o cache.Object, there bool) bool { return !there || o.Token != current.Token })
			continue
		}
		if err != nil {
			return err
		}
		return respondScale(w, r, stored)
	}
}

// rescaled is an object with the replicas that a Scale asks for.
func rescaled(k *kinds.Kind, current cache.Object, to *autoscalingv1.Scale) (runtime.Object, error) {
	obj := k.Make()
	if err := kinds.IntoGo(current.Value(), obj); err != nil {
		return nil, err
	}
	if replicas := replicasIn(obj); replicas != nil {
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

// scaleWishOf reads what the client wants as a function of the present state.
// Exact says that the client insists on a resourceVersion.
func scaleWishOf(w http.ResponseWriter, r *http.Request) (func(cache.Object) (scale *autoscalingv1.Scale, exact bool, err error), error) {
	if r.Method == http.MethodPut {
		body, err := readBody(w, r)
		if err != nil {
			return nil, err
		}
		scale := &autoscalingv1.Scale{}
		if _, err := decode(r, body, kinds.ScaleKind, scale); err != nil {
			return nil, err
		}
		return func(cache.Object) (*autoscalingv1.Scale, bool, error) { return scale, scale.ResourceVersion != "", nil }, nil
	}
	p, err := patcherOf(w, r, kinds.ScaleKind, func() runtime.Object { return &autoscalingv1.Scale{} })
	if err != nil {
		return nil, err
	}
	return func(o cache.Object) (*autoscalingv1.Scale, bool, error) {
		present, err := scaleOf(o)
		if err != nil {
			return nil, false, err
		}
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

func respondScale(w http.ResponseWriter, r *http.Request, o cache.Object) error {
	scale, err := scaleOf(o)
	if err != nil {
		return err
	}
	writeObject(w, r, http.StatusOK, scale)
	return nil
}

func scaleOf(o cache.Object) (*autoscalingv1.Scale, error) {
	d := &appsv1.Deployment{} // of the others what is read here is spelled alike
	if err := kinds.IntoGo(o.Value(), d); err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	if o.Resource == state.ReplicationControllers { // but for this
		labels, _, err := unstructured.NestedStringMap(o.Value(), "spec", "selector")
		if err != nil {
			return nil, apierrors.NewInternalError(err)
		}
		d.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	}
	selector, err := metav1.LabelSelectorAsSelector(d.Spec.Selector)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	version := ""
	if o.RV != 0 {
		version = cache.FormatRV(o.RV)
	}
	return &autoscalingv1.Scale{
		TypeMeta: metav1.TypeMeta{Kind: kinds.ScaleKind.Kind, APIVersion: kinds.ScaleKind.GroupVersion().String()},
		ObjectMeta: metav1.ObjectMeta{
			Name: d.Name, Namespace: d.Namespace, UID: d.UID, ResourceVersion: version, CreationTimestamp: d.CreationTimestamp,
		},
		Spec:   autoscalingv1.ScaleSpec{Replicas: kinds.Deref(d.Spec.Replicas)},
		Status: autoscalingv1.ScaleStatus{Replicas: d.Status.Replicas, Selector: selector.String()},
	}, nil
}
