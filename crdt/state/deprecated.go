package state

import (
	"slices"

	"holon/crdt"
)

// Released names. Each knows only the built-in kinds.

// Kinds lists the built-in rows.
//
// Deprecated: use [Registry.All].
func Kinds() []Kind { return slices.Clone(kinds) }

// Look finds a built-in row.
//
// Deprecated: use [Registry.Look].
func Look(resource string) Kind { return *builtin.Look(resource) }

// KindOf gives the apiVersion and kind of a resource that the API shows.
//
// Deprecated: use [Registry.Look].
func KindOf(resource string) (apiVersion, kind string) {
	k := builtin.Look(resource)
	return k.APIVersion, k.Kind
}

// InNamespaces lists the namespaced resources that the API shows.
//
// Deprecated: use [Registry.InNamespaces].
func InNamespaces() []string { return slices.Clone(builtin.InNamespaces()) }

// Key is the key of the owner of an object in a namespace.
//
// Deprecated: use [Registry.OwnerKey].
func (o *Owner) Key(namespace string) Key { return builtin.OwnerKey(*o, namespace) }

// Decided reports whether somebody has to decide what two sides wrote under a key.
//
// Deprecated: use [Kind.LastWins].
func Decided(key Key) bool { return !builtin.Of(key).LastWins }

// FlattenAs turns an object into registers.
//
// Deprecated: use [Kind.Flatten].
func FlattenAs(resource string, obj map[string]any) (map[string][]byte, error) {
	return builtin.Look(resource).Flatten(obj)
}

// WithMeta completes a copy of a stored object.
//
// Deprecated: use [Kind.WithMeta].
func WithMeta(key Key, uid string, stored map[string]any) map[string]any {
	return withMeta(key, uid, stored)
}

// AddMeta completes a stored object in place.
//
// Deprecated: use [Kind.AddMeta].
func AddMeta(key Key, uid string, v map[string]any) map[string]any {
	return builtin.Of(key).AddMeta(key, uid, v)
}

// ViewFlat reads the live object of an encoded record.
//
// Deprecated: use [Kind.ViewFlat].
func ViewFlat(record []byte) (Flat, bool) { return (*Kind)(nil).ViewFlat(record) }

// Conflicts lists what is in conflict in a record.
//
// Deprecated: use [Kind.Conflicts].
func Conflicts(key Key, rec *crdt.Record) []Conflict { return builtin.Of(key).Conflicts(rec) }

// Versions lists what an object may be until its conflicts are settled.
//
// Deprecated: use [Kind.Versions].
func Versions(key Key, rec *crdt.Record) []map[string]any { return builtin.Of(key).Versions(rec) }

// Compacted gives the registers of an object that takes the place of o.
//
// Deprecated: use [Kind.Compacted].
func Compacted(key Key, o *crdt.Object, replica crdt.ReplicaID) (map[string][]byte, error) {
	return builtin.Of(key).Compacted(o, replica)
}

// Judge says what is wrong with an object.
//
// Deprecated: use [Kind.Judge].
func Judge(key Key, o *crdt.Object, value map[string]any) error {
	return builtin.Of(key).Judge(key, o, value)
}

// JudgeUpdate says what is wrong with an update.
//
// Deprecated: use [Kind.JudgeUpdate].
func JudgeUpdate(key Key, o *crdt.Object, value, old map[string]any) error {
	return builtin.Of(key).JudgeUpdate(key, o, value, old)
}

// DerivesCondition reports whether holon itself sets a condition.
//
// Deprecated: use [Kind.DerivesCondition].
func DerivesCondition(resource, kind string) bool {
	return builtin.Look(resource).DerivesCondition(kind)
}

// KeptStatus gives the registers of what is stored of a status.
//
// Deprecated: use [Kind.KeptStatus].
func KeptStatus(resource string, object map[string]any) (map[string][]byte, error) {
	return builtin.Look(resource).KeptStatus(object)
}

// Mark gives the registers that mark an object as deleted.
//
// Deprecated: use [Kind.Mark].
func (l *Life) Mark(key Key, o *crdt.Object, finalizers []string, when string) (map[string][]byte, error) {
	return builtin.Of(key).Mark(o, l, finalizers, when)
}

// WithoutFinalizer gives the registers that remove a finalizer.
//
// Deprecated: use [Kind.WithoutFinalizer].
func (l *Life) WithoutFinalizer(key Key, o *crdt.Object, name string) (map[string][]byte, error) {
	return builtin.Of(key).WithoutFinalizer(o, l, name)
}

// Disowned gives the registers that remove some owners.
//
// Deprecated: use [Kind.Disowned].
func Disowned(key Key, o *crdt.Object, gone func(Owner) bool) (map[string][]byte, error) {
	return builtin.Of(key).Disowned(o, gone)
}
