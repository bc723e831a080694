package api

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"holon/node/api/cache"
	"holon/node/api/fields"
	"holon/node/api/kinds"
)

// serveStatus answers the status subresource. What holon derives of a status stays as it is,
// whoever writes it, as Kubernetes' own controllers would write it again; what others may keep
// there (state.Kind.KeptStatus) is stored with the object.
func (s *Server) serveStatus(w http.ResponseWriter, r *http.Request, t *target) error {
	switch r.Method {
	case http.MethodGet:
		return s.get(w, r, t)
	case http.MethodPut:
		return s.update(w, r, t)
	case http.MethodPatch:
		return s.patchStatus(w, r, t)
	}
	return notAllowed(t, r.Method, "")
}

func (s *Server) patchStatus(w http.ResponseWriter, r *http.Request, t *target) error {
	opts, err := writeOptionsOf(r)
	if err != nil {
		return err
	}
	p, err := statusPatcherOf(w, r, t)
	if err != nil {
		return err
	}
	return s.patchWith(w, r, t, p, opts)
}

// statusPatcherOf reads a patch of any form. Nobody owns fields of a status here, so what is
// applied is merged.
func statusPatcherOf(w http.ResponseWriter, r *http.Request, t *target) (*patcher, error) {
	if !isApply(r) {
		return patcherOf(w, r, t.kind.GroupVersionKind, t.kind.Make)
	}
	config, err := readApplied(w, r, t)
	if err != nil {
		return nil, err
	}
	media := types.StrategicMergePatchType
	if _, untyped := t.kind.Make().(runtime.Unstructured); untyped {
		media = types.MergePatchType
	}
	body, err := json.Marshal(map[string]any{"status": config["status"]})
	return &patcher{media: string(media), body: body, gvk: t.kind.GroupVersionKind, make: t.kind.Make}, err
}

// writeStatus keeps what may be kept of the status of obj, and warns of what else it says anew.
func (s *Server) writeStatus(ctx context.Context, t *target, current cache.Object, obj runtime.Object, opts writeOptions, warn *warnings) (cache.Object, error) {
	m, err := meta.Accessor(obj)
	if err != nil {
		return cache.Object{}, apierrors.NewInternalError(err)
	}
	if err := s.sameObject(t, current, m.GetUID(), m.GetResourceVersion()); err != nil {
		return cache.Object{}, err
	}
	was := t.kind.Make()
	if err := kinds.IntoGo(current.Value(), was); err != nil {
		return cache.Object{}, apierrors.NewInternalError(err)
	}
	old, err := kinds.ToMap(was)
	if err != nil {
		return cache.Object{}, err
	}
	value, err := kinds.ToMap(obj)
	if err != nil {
		return cache.Object{}, err
	}
	next := maps.Clone(old)
	next["status"] = value["status"]
	var kept [2]map[string][]byte
	for i, v := range []map[string]any{old, next} {
		if kept[i], err = t.kind.Stored.KeptStatus(v); err != nil {
			return cache.Object{}, apierrors.NewBadRequest("status: " + err.Error())
		}
	}
	warnStatus(t.kind, old, next, warn)
	if reflect.DeepEqual(kept[0], kept[1]) || !t.kind.Can("update") || kinds.OfDeployment(current) { // what cannot be written has no record to keep it in
		return current, nil
	}
	if opts.dryRun {
		return cache.Object{Key: current.Key, RV: current.RV, Source: cache.Decoded(next)}, nil
	}
	mutation := Mutation{Key: current.Key, UID: cache.UIDOf(old), Old: old, New: next, Status: true}
	if m.GetResourceVersion() != "" {
		mutation.Token, mutation.Conditional, mutation.Warn = current.Token, !opts.unconditional, warn.say
	}
	return s.mutate(ctx, t, mutation)
}

// warnStatus names the fields of a status that somebody changes in vain.
func warnStatus(k *kinds.Kind, old, next map[string]any, warn *warnings) {
	was, _ := old["status"].(map[string]any)
	is, _ := next["status"].(map[string]any)
	for _, field := range slices.Sorted(maps.Keys(is)) {
		if !k.Stored.KeepsStatus(field) && !fields.IsZero(is[field]) && !reflect.DeepEqual(was[field], is[field]) {
			warn.add("status.%s: holon derives it, so what is written there is not kept", field)
		}
	}
}
