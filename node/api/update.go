package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/owners"
	"holon/node/internal/kube/custom"
)

// overwrite writes what a PUT or a PATCH has made over current: all of obj, or its status if that is the target.
func (s *Server) overwrite(
	ctx context.Context, t *target, current cache.Object, obj runtime.Object, opts writeOptions, warn *warnings,
) (cache.Object, error) {
	if t.sub == "status" || t.sub == "approval" {
		return s.writeStatus(ctx, t, current, obj, opts, warn)
	}
	return s.replace(ctx, t, current, obj, opts, warn)
}

func (s *Server) update(w http.ResponseWriter, r *http.Request, t *target) error {
	warn := warningsTo(w)
	obj, opts, err := readObject(w, r, t, warn)
	if err != nil {
		return err
	}
	if err := isNamed(t, obj); err != nil {
		return err
	}
	current, err := s.find(r.Context(), t)
	if err != nil {
		return err
	}
	if m, _ := meta.Accessor(obj); isPacked(t.kind) && m.GetResourceVersion() == "" {
		return apierrors.NewInvalid(t.kind.GroupKind(), t.name,
			field.ErrorList{field.Invalid(field.NewPath("metadata", "resourceVersion"), 0, "must be specified for an update")})
	}
	stored, err := s.overwrite(r.Context(), t, current, obj, opts, warn)
	if err != nil {
		return err
	}
	return s.respond(w, r, http.StatusOK, t.kind, stored)
}

// isNamed checks what the URL says about an object that is there against what it says itself.
func isNamed(t *target, obj runtime.Object) error {
	m, err := meta.Accessor(obj)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if m.GetName() != t.name {
		return apierrors.NewBadRequest(fmt.Sprintf(
			"the name of the object (%s) does not match the name on the URL (%s)", m.GetName(), t.name))
	}
	return placeIn(t, m)
}

// updating is what an update begins from.
type updating struct {
	opened cache.Object   // as clients see it
	typed  runtime.Object // the same in its Go type,
	old    map[string]any // and in the canonical form of that
	exact  bool           // the store must still be where it was
	owners []any          // the managedFields that the client has sent
}

// beginUpdate checks the preconditions of obj, and takes its managedFields out: they are no part of what is validated.
func (s *Server) beginUpdate(t *target, current cache.Object, obj runtime.Object) (*updating, error) {
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	if err := s.sameObject(t, current, m.GetUID(), m.GetResourceVersion()); err != nil {
		return nil, err
	}
	u := &updating{typed: t.kind.Make(), exact: m.GetResourceVersion() != "" || isPacked(t.kind)}
	if u.opened, err = s.forms.open(t.kind, current); err != nil {
		return nil, err // what cannot be read is not overwritten
	}
	if err := errors.Join(kinds.IntoGo(u.opened.Value(), u.typed), owners.Take(m, &u.owners)); err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	u.old, err = kinds.ToMap(u.typed)
	return u, err
}

func (u *updating) mutation(next map[string]any, opts writeOptions, warn *warnings) holonv1.Mutation {
	m := holonv1.Mutation{Key: u.opened.Key, UID: cache.UIDOf(u.old), Old: u.old, New: next}
	if u.exact {
		m.Token, m.Conditional, m.Warn = u.opened.Token, !opts.unconditional, warn.say
	}
	return m
}

// replace writes obj over current. If obj names a resourceVersion it must be
// current's, and then the store too must still be where current was.
func (s *Server) replace(
	ctx context.Context, t *target, current cache.Object, obj runtime.Object, opts writeOptions, warn *warnings,
) (cache.Object, error) {
	u, err := s.beginUpdate(t, current, obj)
	if err != nil {
		return cache.Object{}, err
	}
	if err := s.refuseDerived(t, current, "change"); err != nil {
		return cache.Object{}, err
	}
	obj, value, err := s.revise(ctx, t, u, obj, opts, warn)
	if err != nil {
		return cache.Object{}, err
	}
	if v := custom.Of(t.kind); reflect.DeepEqual(value, u.old) && (v == nil || !v.Outdated(current.Value())) {
		return current, nil
	}
	release, err := s.reserve(ctx, t, obj, u.typed)
	if err != nil {
		return cache.Object{}, err
	}
	defer release()
	if opts.dryRun {
		return cache.Object{Key: current.Key, RV: current.RV, Source: untried{withGeneration(t.kind, value, u.old)}}, nil
	}
	if current.IsGiven() || access.IsSystemRole(current) { // whoever changes it makes it his own
		value["metadata"] = clientMetadata(value, nil)
		delete(value, "status")
		stored, err := s.mutate(ctx, t, holonv1.Mutation{Key: current.Key, New: value, Conditional: true, Warn: warn.say})
		if apierrors.IsAlreadyExists(err) {
			err = apierrors.NewConflict(t.kind.GroupResource(), t.name, holonv1.ErrConflict)
		}
		return stored, err
	}
	m := u.mutation(value, opts, warn)
	m.Unadmitted = s.awaitsWebhooks(obj, u.typed)
	stored, err := s.mutate(ctx, t, m)
	if err == nil {
		warnPending(stored, warn)
	}
	if apierrors.IsNotFound(err) && cache.MetaString(u.old, "deletionTimestamp") != "" {
		// A pod is shown until its program has ended; by then there is nothing to write.
		err = apierrors.NewConflict(t.kind.GroupResource(), t.name, errors.New("it is being deleted and has not ended: write it again when it is gone"))
	}
	return stored, err
}

// revise takes an update through admission and validation. It returns the object that comes out, and the value to store.
func (s *Server) revise(
	ctx context.Context, t *target, u *updating, obj runtime.Object, opts writeOptions, warn *warnings,
) (_ runtime.Object, value map[string]any, err error) {
	s.keepReplicas(t, obj, u.typed)
	var admit *admitter
	if t.sub != "scale" { // a Scale was admitted as such
		admit = s.admitWrite(ctx, t, &u.opened, opts, warn)
	}
	if obj, err = admit.mutate(ctx, obj); err != nil {
		return nil, nil, err
	}
	obj, kind := narrow(t, obj, u.typed)
	if err := s.furnish(ctx, t, obj, u.typed, warn); err != nil {
		return nil, nil, err
	}
	if value, err = s.prepare(kind, obj, u.typed, u.old, warn); err != nil {
		return nil, nil, err
	}
	if err := s.access.MayChange(access.UserOf(ctx), t.kind.GroupResource(), t.key(), obj, u.typed); err != nil {
		return nil, nil, err
	}
	if err := s.judgePods(ctx, t, obj, u.typed, warn); err != nil {
		return nil, nil, err
	}
	if value["metadata"] = clientMetadata(value, u.old); !t.kind.WritesStatus() {
		keepStatus(value, u.old)
	}
	if err := s.judgeBySchema(ctx, t.kind, value, u.old, warn); err != nil {
		return nil, nil, err
	}
	if owners.Set(value, u.owners); !opts.applies {
		if err := owners.UpdateThrough(t.sub, t.kind, u.old, value, opts.manager); err != nil {
			return nil, nil, apierrors.NewInternalError(err)
		}
	}
	return obj, value, admit.validate(ctx, value)
}

// withGeneration is value with the generation that a write would give it. old is nil for a create.
func withGeneration(k *kinds.Kind, value, old map[string]any) map[string]any {
	changes := old == nil || !custom.SameBody(value, old) || k.WritesStatus() && !reflect.DeepEqual(value["status"], old["status"])
	if !changes || k.Stored == nil || !k.Stored.HasGenerations() {
		return value
	}
	m := maps.Clone(value["metadata"].(map[string]any))
	generation, _ := m["generation"].(int64)
	value = maps.Clone(value)
	value["metadata"], m["generation"] = m, generation+1
	return value
}

func keepStatus(value, old map[string]any) {
	if status, there := old["status"]; there {
		value["status"] = status
	} else {
		delete(value, "status")
	}
}

// sameObject refuses a write that was meant for another object or another state
// than current; empty arguments mean any. A resourceVersion of another node, or of
// this node before its last start, is never current.
func (s *Server) sameObject(t *target, current cache.Object, uid types.UID, version string) error {
	if have := cache.UIDOf(current.Value()); uid != "" && string(uid) != have {
		return apierrors.NewConflict(t.kind.GroupResource(), t.name,
			fmt.Errorf("precondition failed: UID in precondition: %s, UID in object meta: %s", uid, have))
	}
	if version == "" || version == "0" {
		return nil
	}
	rv, err := parseRV(version)
	switch {
	case err != nil:
		return err
	case rv == current.RV:
		return nil
	case !s.config.Cache.Issued(rv):
		return apierrors.NewConflict(t.kind.GroupResource(), t.name, fmt.Errorf(
			"resourceVersion %s was not issued by this node; please read the object here and apply your changes again", version))
	}
	return apierrors.NewConflict(t.kind.GroupResource(), t.name, fmt.Errorf(
		"the object has been modified; please apply your changes to the latest version and try again"))
}
