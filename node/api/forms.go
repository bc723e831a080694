package api

import (
	"context"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/custom"
	"holon/node/internal/kube/route"
	"holon/node/internal/kube/webhook"
)

// forms translates between objects as the cache holds them and as clients see them. A Secret is sealed, a definition packed, a custom
// object in its storage version, and an aggregated role lacks its rules. Plaintext lives only as long as the request that asked for it.
type forms struct {
	life   context.Context // of the server; a watch shares what it opens with others
	keys   Keys
	cache  *cache.Cache
	access *access.Access
	caller *webhook.Caller
}

// untried is what a dry run would write, and so is as clients see it.
type untried struct{ cache.Decoded }

// open is one object as clients see it.
func (f *forms) open(k *kinds.Kind, o cache.Object) (cache.Object, error) {
	one := []cache.Object{o}
	err := f.openAll(k, one)
	return one[0], err
}

// reveal opens objects in place, as far as the form of the answer needs. A table of Secrets needs no key, and metadata no conversion.
func (f *forms) reveal(k *kinds.Kind, objects []cache.Object, as format, include metav1.IncludeObjectPolicy) error {
	if as.shape == asTable && include != metav1.IncludeObject && k.Custom == nil || as.shape == asMetadata && !k.Sealed {
		return nil
	}
	return f.openAll(k, objects)
}

func (f *forms) openAll(k *kinds.Kind, objects []cache.Object) (err error) {
	if !k.Sealed && !isPacked(k) && k.Key() != state.ClusterRoles || len(objects) == 0 {
		return nil
	}
	if _, readable := objects[0].Source.(untried); readable || objects[0].Source == nil {
		return nil
	}
	if v := custom.Of(k); v != nil {
		return f.openCustom(v, objects)
	}
	for i, o := range objects {
		switch k.Key() {
		case state.Definitions:
			var value map[string]any
			value, err = state.UnpackDefinition(o.Value())
			objects[i].Source = cache.Decoded(value)
		case state.ClusterRoles:
			objects[i], err = f.access.WithAggregatedRules(o)
		default:
			objects[i], err = f.keys.Open(o)
		}
		if err != nil {
			return route.ErrorFor(err, k.GroupResource(), o.Name)
		}
	}
	return nil
}

func (f *forms) openCustom(v *custom.Version, objects []cache.Object) error {
	stored := make([]map[string]any, len(objects))
	for i, o := range objects {
		stored[i] = o.Value()
	}
	values, err := v.Open(f.life, f.caller, stored)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	for i := range objects {
		objects[i].Source = cache.Decoded(values[i])
	}
	return nil
}

// isPacked tells the kinds whose objects are written only over the very state that was read: the stored form is not a function
// of what the client has sent.
func isPacked(k *kinds.Kind) bool { return k.Custom != nil || k.Key() == state.Definitions }

// store puts the objects of a write into the stored form. The node seals Secrets itself.
func (f *forms) store(ctx context.Context, k *kinds.Kind, m *holonv1.Mutation) (err error) {
	switch {
	case m.New == nil:
	case k.Face != nil:
		if m.New, err = k.Face.Store(m.New); err == nil && m.Old != nil {
			m.Old, err = k.Face.Store(m.Old)
		}
	case isPacked(k):
		return f.pack(ctx, k, m)
	}
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	return nil
}

func (f *forms) pack(ctx context.Context, k *kinds.Kind, m *holonv1.Mutation) (err error) {
	value, shown := m.New, m.Old
	if m.Status = true; shown != nil {
		current, there := f.cache.Get(m.Key)
		if !there || current.Token != m.Token {
			return route.ErrorFor(holonv1.ErrConflict, k.GroupResource(), m.Name)
		}
		m.Old, m.Conditional = current.Value(), true
	}
	if v := custom.Of(k); v != nil {
		if m.New, m.Kind, err = v.Store(ctx, f.caller, value, shown, m.Old); err != nil {
			return apierrors.NewInternalError(err)
		}
		return nil
	}
	if m.New, err = state.PackDefinition(value); err != nil {
		return apierrors.NewRequestEntityTooLargeError(err.Error())
	}
	if shown != nil {
		m.New = maps.Clone(m.New)
		custom.KeepBody(m.New, value, shown, m.Old)
	}
	return nil
}

// convert gives an object, as clients see it, in another version of its kind.
func (f *forms) convert(ctx context.Context, from, to *kinds.Kind, value map[string]any) (_ map[string]any, err error) {
	if v := custom.Of(to); v != nil {
		one := []map[string]any{runtime.DeepCopyJSON(value)}
		err = v.Convert(ctx, f.caller, one)
		return one[0], err
	}
	if from.Face != nil {
		if value, err = from.Face.Store(value); err != nil {
			return nil, err
		}
	}
	return to.Shown(cache.Object{Source: cache.Decoded(value)}).Value(), nil
}
