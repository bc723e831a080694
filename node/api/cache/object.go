package cache

import (
	"maps"
	"strconv"
)

// Key names an object: Resource is the plural with its group, as
// "pods" or "deployments.apps".
type Key struct {
	Resource, Namespace, Name string
}

// Object is one API object as the cache holds it.
type Object struct {
	Key
	// Token names the stored state that the object was made from, 0 for derived
	// objects. It means something only to the node that issued it.
	Token uint64
	// RV is the resourceVersion, set by the Cache.
	RV uint64
	// Source is what the object is made from; nil: there is none.
	Source Source
}

// Source makes an object for its readers. It never changes. A node that has the
// bytes of an object anyway need not keep it decoded for the cache too.
type Source interface {
	// Value is the object of a key as unstructured JSON with apiVersion, kind,
	// metadata (uid, creationTimestamp, generation...) and status, without
	// resourceVersion. It may be shared and must not be changed by anybody.
	Value(Key) map[string]any
}

// Compact is a Source that has more at hand than it takes to make the object
// again.
type Compact interface {
	Source
	// Kept is what the cache keeps of it.
	Kept() Source
}

// Decoded is the Source of an object that is kept as it is shown.
type Decoded map[string]any

// Value implements Source.
func (d Decoded) Value(Key) map[string]any { return d }

// Value is the object as its Source makes it, nil if there is none. Who looks at
// it more than once keeps it.
func (o Object) Value() map[string]any {
	if o.Source == nil {
		return nil
	}
	return o.Source.Value(o.Key)
}

// Decoded is o with its value made, for who looks at it more than once.
func (o Object) Decoded() Object {
	if o.Source != nil {
		o.Source = Decoded(o.Value())
	}
	return o
}

// Versioned is a Source that knows what else its object may be until its conflicts are
// settled. The first version is what readers see.
type Versioned interface {
	Source
	Versions(Key) []map[string]any
}

// VersionsOf lists what an object may be.
func VersionsOf(o *Object) []map[string]any {
	if v, ok := o.Source.(Versioned); ok {
		return v.Versions(o.Key)
	}
	return []map[string]any{o.Value()}
}

// WithVersion is the object as clients see it: with its resourceVersion, which the
// cached value never has.
func (o Object) WithVersion() map[string]any {
	value := o.Value()
	out := maps.Clone(value)
	meta, _ := value["metadata"].(map[string]any)
	meta = maps.Clone(meta)
	if meta == nil {
		meta = map[string]any{}
	}
	if o.RV != 0 {
		meta["resourceVersion"] = FormatRV(o.RV)
	}
	out["metadata"] = meta
	return out
}

// MetaString is a text in the metadata of an object; empty: there is none.
func MetaString(value map[string]any, name string) string {
	m, _ := value["metadata"].(map[string]any)
	text, _ := m[name].(string)
	return text
}

// MetaMap is the labels or the annotations of an object.
func MetaMap(value map[string]any, name string) map[string]any {
	m, _ := value["metadata"].(map[string]any)
	all, _ := m[name].(map[string]any)
	return all
}

func UIDOf(value map[string]any) string { return MetaString(value, "uid") }

// FormatRV writes a resourceVersion as the API shows it.
func FormatRV(rv uint64) string { return strconv.FormatUint(rv, 10) }

// Annotations are those of an object's value.
func Annotations(value map[string]any) map[string]string {
	notes := map[string]string{}
	for key, note := range MetaMap(value, "annotations") {
		notes[key], _ = note.(string)
	}
	return notes
}
