package api

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"

	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/internal/kube/limits"
)

// facet is a subresource that speaks the whole object, and changes a piece of it that an ordinary update may not.
type facet struct {
	take  func(into, sent runtime.Object)
	check func(obj, old runtime.Object) field.ErrorList // in place of the kind's ValidateUpdate
}

var facets = map[string]facet{
	state.Pods + "/ephemeralcontainers": {
		func(into, sent runtime.Object) {
			into.(*corev1.Pod).Spec.EphemeralContainers = sent.(*corev1.Pod).Spec.EphemeralContainers
		},
		func(obj, old runtime.Object) field.ErrorList {
			return valid.PodDebug(obj.(*corev1.Pod), old.(*corev1.Pod))
		},
	},
	state.Pods + "/resize": {
		func(into, sent runtime.Object) { takeSizes(&into.(*corev1.Pod).Spec, &sent.(*corev1.Pod).Spec) },
		func(obj, old runtime.Object) field.ErrorList {
			is, was := obj.(*corev1.Pod), old.(*corev1.Pod).DeepCopy()
			valid.DefaultPod(was)
			return valid.PodResize(is, was, state.QOSClass(&is.Spec) == state.QOSClass(&was.Spec))
		},
	},
	state.Namespaces + "/finalize": {
		func(into, sent runtime.Object) { into.(*corev1.Namespace).Spec = sent.(*corev1.Namespace).Spec },
		nil,
	},
}

func takeSizes(into, sent *corev1.PodSpec) {
	for _, list := range [][]corev1.Container{into.InitContainers, into.Containers} {
		for i := range list {
			for _, c := range slices.Concat(sent.InitContainers, sent.Containers) {
				if c.Name == list[i].Name {
					list[i].Resources, list[i].ResizePolicy = c.Resources, c.ResizePolicy
				}
			}
		}
	}
}

// narrow reduces an update to what its subresource may change, and gives the kind by which that is judged.
func narrow(t *target, obj, old runtime.Object) (runtime.Object, *kinds.Kind) {
	p, is := facets[t.kind.Key()+"/"+t.sub]
	if !is {
		return obj, t.kind
	}
	next, k := old.DeepCopyObject(), *t.kind
	p.take(next, obj)
	k.ValidateUpdate, k.Carry = p.check, nil
	return next, &k
}

// furnish adds to an object what the server decides from other objects and from who writes it. old is nil for a new one.
func (s *Server) furnish(ctx context.Context, t *target, obj, old runtime.Object, warn *warnings) error {
	switch o := obj.(type) {
	case *certificatesv1.CertificateSigningRequest:
		if u := access.UserOf(ctx); old == nil {
			o.Spec.Username, o.Spec.Groups, o.Spec.UID, o.Spec.Extra = u.Name, u.Groups, "", nil
		}
	case *corev1.Secret:
		if was, is := old.(*corev1.Secret); is {
			return s.fillToken(ctx, o, was.UID, false, warn)
		}
		return s.fillToken(ctx, o, o.UID, true, warn)
	case *corev1.ConfigMap:
		if given, _ := s.config.Cache.Get(t.key()); old != nil && given.IsGiven() && !reflect.DeepEqual(o.Data, old.(*corev1.ConfigMap).Data) {
			o.Data = old.(*corev1.ConfigMap).Data
			warn.add("data: %s always holds the cluster's own certificate, so it is set back", o.Name)
		}
	}
	if kinds.PodSpecOf(obj) != nil && t.kind.Defaults != nil {
		t.kind.Defaults(obj) // or it could not be compared with the stored one
	}
	// The older name of the field counts. A spec that was stored when it did not stays as it is, or a mere scaling would replace its pods.
	if pod := kinds.PodSpecOf(obj); pod != nil && pod.ServiceAccountName == "" && pod.DeprecatedServiceAccount != "" {
		if _, isPod := old.(*corev1.Pod); !isPod && !equality.Semantic.DeepEqual(pod, kinds.PodSpecOf(old)) || isPod && kinds.PodSpecOf(old).ServiceAccountName != "" {
			pod.ServiceAccountName = pod.DeprecatedServiceAccount
		}
	}
	told, err := limits.Complete(s.config.Cache.Now(), t.namespace, obj, old)
	if err != nil {
		return apierrors.NewForbidden(t.kind.GroupResource(), t.name, err)
	}
	for _, text := range told {
		warn.say(text)
	}
	return nil
}

// judgeSigning checks a new status of a CertificateSigningRequest. As in Kubernetes, approving and signing are rights on the signer.
func (s *Server) judgeSigning(ctx context.Context, t *target, obj, old runtime.Object) error {
	next, is := obj.(*certificatesv1.CertificateSigningRequest)
	if !is {
		return nil
	}
	was, verb := old.(*certificatesv1.CertificateSigningRequest), "sign"
	if t.sub == "approval" {
		verb = "approve"
	}
	if errs := valid.SigningStatus(&next.Status, &was.Status, t.sub == "approval"); len(errs) > 0 {
		return apierrors.NewInvalid(t.kind.GroupKind(), t.name, valid.First(errs))
	}
	domain, _, _ := strings.Cut(was.Spec.SignerName, "/")
	may := func(signer string) error {
		return s.access.Allows(access.UserOf(ctx), rbac.Request{Verb: verb, Group: certificatesv1.GroupName, Resource: "signers", Name: signer})
	}
	if may(domain+"/*") == nil {
		return nil
	}
	return may(was.Spec.SignerName)
}

// endPod deletes a derived pod that a client has declared failed or finished, as its controller in Kubernetes would.
func (s *Server) endPod(ctx context.Context, current cache.Object, obj, old runtime.Object) error {
	pod, is := obj.(*corev1.Pod)
	if !is || !kinds.DerivedPod(current) || !completed(pod) || completed(old.(*corev1.Pod)) {
		return nil
	}
	if err := s.config.Backend.DeletePod(ctx, current.Namespace, current.Name); !errors.Is(err, holonv1.ErrNotFound) {
		return err
	}
	return nil
}
