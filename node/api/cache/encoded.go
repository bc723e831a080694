package cache

import (
	"encoding/json"
	"reflect"

	"holon/crdt/state"
)

// Encoded is a Source that keeps its object as an encoded record. If the object is flat, the cache compares it and readers
// get its JSON without anybody asking for its Value.
type Encoded interface {
	Source
	Flat() (state.Flat, bool)
}

func flatOf(s Source) (state.Flat, bool) {
	if e, ok := s.(Encoded); ok {
		return e.Flat()
	}
	return state.Flat{}, false
}

// AppendJSON appends the JSON of WithVersion.
func (o Object) AppendJSON(b []byte) ([]byte, error) {
	if flat, ok := flatOf(o.Source); ok && o.RV != 0 {
		if out, err := flat.AppendJSON(b, state.MakeKey(o.Resource, o.Namespace, o.Name), FormatRV(o.RV)); err == nil {
			return out, nil
		}
	}
	data, err := json.Marshal(o.WithVersion())
	return append(b, data...), err
}

// compare reports whether two states of a key have the same UID, and whether readers see the same in both.
func compare(old, next *Object) (sameUID, equal bool) {
	if is, ok := flatOf(next.Source); ok {
		if was, ok := flatOf(old.Source); ok {
			return was.UID == is.UID, was.Equal(is)
		}
	}
	was, is := old.Value(), next.Value()
	return UIDOf(was) == UIDOf(is), reflect.DeepEqual(was, is)
}

// Annotated returns a function that tells whether the object has an annotation. It decodes no flat object.
func (o Object) Annotated() func(name string) bool {
	if flat, ok := flatOf(o.Source); ok {
		return flat.Annotated
	}
	notes := MetaMap(o.Value(), "annotations")
	return func(name string) bool { return notes[name] != nil }
}
