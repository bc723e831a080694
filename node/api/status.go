package api

import (
	"context"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/fields"
	"holon/node/api/kinds"
	"holon/node/api/owners"
	"holon/node/internal/kube/custom"
)

// servePart answers a subresource that speaks the whole object: the status, or one of the facets.
func (s *Server) servePart(w http.ResponseWriter, r *http.Request, t *target) error {
	switch r.Method {
	case http.MethodGet:
		return s.get(w, r, t)
	case http.MethodPut:
		return s.update(w, r, t)
	case http.MethodPatch:
		return s.patch(w, r, t)
	}
	return notAllowed(t, r.Method, "")
}

// writeStatus stores what others may keep in a status (state.Kind.KeptStatus). What holon derives is set back at once,
// as Kubernetes' own controllers would, and the client is warned.
func (s *Server) writeStatus(ctx context.Context, t *target, current cache.Object, obj runtime.Object, opts writeOptions, warn *warnings) (cache.Object, error) {
	u, err := s.beginUpdate(t, current, obj)
	if err != nil {
		return cache.Object{}, err
	}
	admit := s.admitWrite(ctx, t, &u.opened, opts, warn)
	if obj, err = admit.mutate(ctx, obj); err != nil {
		return cache.Object{}, err
	}
	next, err := withStatusOf(t.kind, u.old, obj, warn)
	if err != nil {
		return cache.Object{}, err
	}
	if err = s.judgeSigning(ctx, t, obj, u.typed); err == nil && custom.Of(t.kind) != nil {
		err = s.judgeBySchema(ctx, t.kind, next, u.old, warn)
	}
	if err == nil {
		err = admit.validate(ctx, next)
	}
	if err != nil {
		return cache.Object{}, err
	}
	stored, err := s.storeStatus(ctx, t, current, u, next, opts, warn)
	if err != nil || opts.dryRun || t.kind.Face != nil {
		return stored, err
	}
	lost := overruled(t.kind, u.old, next)
	if sent := balancerOf(next); !reflect.DeepEqual(sent, balancerOf(u.old)) && !reflect.DeepEqual(sent, balancerOf(stored.Value())) {
		lost["loadBalancer"] = sent // it is stored, but holon's own addresses are shown
	}
	if len(lost) == 0 {
		return stored, nil
	}
	shown, there, err := s.config.Cache.Overrule(current.Key, func(value map[string]any) map[string]any {
		status, _ := value["status"].(map[string]any)
		value, status = maps.Clone(value), maps.Collect(maps.All(status))
		maps.Copy(status, lost)
		maps.DeleteFunc(status, func(_ string, v any) bool { return v == nil })
		value["status"] = status
		return value
	})
	if err != nil || !there {
		return stored, err
	}
	return shown, s.endPod(ctx, current, obj, u.typed)
}

func balancerOf(object map[string]any) any {
	balancer, _, _ := unstructured.NestedFieldNoCopy(object, "status", "loadBalancer")
	return balancer
}

// storeStatus stores what is kept of the status and the metadata in next.
func (s *Server) storeStatus(
	ctx context.Context, t *target, current cache.Object, u *updating, next map[string]any, opts writeOptions, warn *warnings,
) (_ cache.Object, err error) {
	var kept [2]map[string][]byte
	for i, v := range []map[string]any{u.old, next} {
		if kept[i], err = t.kind.Stored.KeptStatus(v); err != nil {
			return cache.Object{}, apierrors.NewBadRequest("status: " + err.Error())
		}
	}
	warnStatus(t.kind, u.old, next, warn)
	if opts.applies {
		owners.Set(next, u.owners)
	}
	switch {
	case reflect.DeepEqual(kept[0], kept[1]) && reflect.DeepEqual(next["metadata"], u.old["metadata"]):
		return current, nil
	case !t.kind.Can("update") || isReadOnly(current) || current.IsGiven():
		warn.add("status: holon derives all of this object, so nothing that is written to it is kept")
		return current, nil
	case !opts.applies:
		if err := owners.UpdateThrough(t.sub, t.kind, u.old, next, opts.manager); err != nil {
			return cache.Object{}, apierrors.NewInternalError(err)
		}
	}
	if opts.dryRun {
		return cache.Object{Key: current.Key, RV: current.RV, Source: untried{next}}, nil
	}
	mutation := u.mutation(next, opts, warn)
	mutation.Status = true
	return s.mutate(ctx, t, mutation)
}

// withStatusOf is old with the status of obj. As in Kubernetes, such a write also brings the labels and annotations of a built-in kind.
func withStatusOf(k *kinds.Kind, old map[string]any, obj runtime.Object, warn *warnings) (map[string]any, error) {
	sent, err := kinds.ToMap(obj)
	if err != nil {
		return nil, err
	}
	next, from := &unstructured.Unstructured{Object: maps.Clone(old)}, &unstructured.Unstructured{Object: sent}
	next.Object["metadata"] = runtime.DeepCopyJSONValue(old["metadata"])
	if keepStatus(next.Object, sent); isPacked(k) {
		return next.Object, nil
	}
	if k.Key() != state.Deployments {
		next.SetLabels(butHolons(next.GetLabels(), from.GetLabels(), warn))
	}
	next.SetAnnotations(butHolons(next.GetAnnotations(), from.GetAnnotations(), warn))
	at := field.NewPath("metadata")
	errs := append(metavalidation.ValidateLabels(next.GetLabels(), at.Child("labels")), apivalidation.ValidateAnnotations(next.GetAnnotations(), at.Child("annotations"))...)
	if len(errs) > 0 {
		return nil, apierrors.NewInvalid(k.GroupKind(), next.GetName(), valid.First(errs))
	}
	return next.Object, nil
}

// butHolons is next, with holon's own keys as they were. They drain nodes and restore volumes, which is more than reporting a status.
func butHolons(was, next map[string]string, warn *warnings) map[string]string {
	own := func(key string) bool { return strings.Contains(key, kinds.HolonGroup+"/") }
	out := map[string]string{}
	for key, value := range was {
		if own(key) {
			out[key] = value
		}
	}
	for _, key := range slices.Sorted(maps.Keys(next)) {
		if !own(key) {
			out[key] = next[key]
		} else if was[key] != next[key] {
			warn.add("metadata: %s cannot be changed through the status; write the object itself", key)
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// overruled are the fields of a status that a client changes although holon derives them, with the values that it has sent.
func overruled(k *kinds.Kind, old, next map[string]any) map[string]any {
	was, _ := old["status"].(map[string]any)
	is, _ := next["status"].(map[string]any)
	lost := map[string]any{}
	for _, field := range slices.Concat(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(is))) {
		if !k.Stored.KeepsStatus(field) && !reflect.DeepEqual(was[field], is[field]) {
			lost[field] = is[field]
		}
	}
	said := func(status map[string]any) map[string]any {
		states := map[string]any{}
		list, _ := status["conditions"].([]any)
		for _, entry := range list {
			c, _ := entry.(map[string]any)
			if kind, _ := c["type"].(string); !k.Stored.WholeStatus && k.Stored.DerivesCondition(kind) {
				states[kind] = c["status"]
			}
		}
		return states
	}
	before := said(was)
	for kind, is := range said(is) {
		if before[kind] != is {
			lost["conditions"] = next["status"].(map[string]any)["conditions"]
		}
	}
	return lost
}

// warnStatus names the fields of a status that somebody changes in vain.
func warnStatus(k *kinds.Kind, old, next map[string]any, warn *warnings) {
	lost := overruled(k, old, next)
	for _, field := range slices.Sorted(maps.Keys(lost)) {
		if field == "conditions" {
			warn.add("status.conditions: holon derives some of these, so only those of other types are kept")
		} else if !fields.IsZero(lost[field]) {
			warn.add("status.%s: holon derives it, so what is written there is not kept", field)
		}
	}
}
