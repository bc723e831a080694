package custom

import (
	"context"
	"maps"
	"reflect"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/internal/kube/webhook"
)

// Open shows stored objects in this version, pruned and defaulted by today's schema. What is stored stays as it is.
func (v *Version) Open(ctx context.Context, call *webhook.Caller, stored []map[string]any) ([]map[string]any, error) {
	values := make([]map[string]any, len(stored))
	for i := range stored {
		var err error
		if values[i], _, err = v.of.unwrap(stored[i]); err != nil {
			return nil, err
		}
	}
	return values, v.Convert(ctx, call, values)
}

// unwrap is a stored object in its own version, which is nil if the definition no longer has it.
func (d *definition) unwrap(stored map[string]any) (map[string]any, *Version, error) {
	value, name := state.Unwrap(runtime.DeepCopyJSON(stored))
	value["apiVersion"] = d.Group + "/" + name
	own := d.version(name)
	if own == nil {
		return value, nil, nil
	}
	s, err := own.shaped()
	if err != nil {
		return nil, nil, err
	}
	s.prune(value)
	defaulting.Default(value, s.structure)
	return value, own, nil
}

// Outdated reports whether an object is stored in another version than today's, so that any write converts it.
func (v *Version) Outdated(stored map[string]any) bool {
	_, version := state.Unwrap(stored)
	return version != v.of.Storage
}

// Store is the form in which an object is written, and the row by which it becomes registers. shown is what it replaces as the
// client saw it, and stored the same as it is stored; both are nil for a new object.
func (v *Version) Store(ctx context.Context, call *webhook.Caller, value, shown, stored map[string]any) (map[string]any, *state.Kind, error) {
	storage, values := v.of.version(v.of.Storage), []map[string]any{runtime.DeepCopyJSON(value)}
	if err := storage.Convert(ctx, call, values); err != nil {
		return nil, nil, err
	}
	s, err := storage.shaped()
	if err != nil {
		return nil, nil, err
	}
	next, row := state.Wrap(values[0], v.of.Storage, v.of.converts()), *v.of.row
	if !v.of.converts() {
		row.Schema = s.merges
	}
	if stored != nil && !v.Outdated(stored) {
		KeepBody(next, value, shown, stored)
	}
	return next, &row, nil
}

// KeepBody leaves the stored body in next if the client has not changed it. Otherwise a write of a status or a label would store new
// defaults, or compress a schema anew, and that could win over a real edit on another side of a split.
func KeepBody(next, value, shown, stored map[string]any) {
	if SameBody(value, shown) {
		maps.DeleteFunc(next, func(field string, _ any) bool { return state.IsBody(field) })
		maps.Copy(next, bodyOf(stored))
	}
}

// SameBody reports whether two objects differ only in their metadata and status.
func SameBody(a, b map[string]any) bool { return reflect.DeepEqual(bodyOf(a), bodyOf(b)) }

func bodyOf(value map[string]any) map[string]any {
	body := maps.Clone(value)
	maps.DeleteFunc(body, func(field string, _ any) bool { return !state.IsBody(field) })
	return body
}

// converts reports whether versions differ in more than their names.
func (d *definition) converts() bool {
	c := d.spec.Conversion
	return c != nil && c.Strategy == apiextensionsv1.WebhookConverter && c.Webhook != nil && c.Webhook.ClientConfig != nil
}
