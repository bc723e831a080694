package state

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"holon/crdt"
)

// A removed field keeps its register for as long as its object lives, so an object whose keys keep changing would fill up. Once it
// has FieldsMax registers, new fields share one: a JSON object by path, which forgets what is removed. Those fields merge as one value.
const (
	FieldsMax    = 4096
	OverflowPath = "#overflow"
)

func overflowOf(o *crdt.Object) map[string]json.RawMessage {
	fields := map[string]json.RawMessage{}
	if o != nil && json.Unmarshal(o.Registers[OverflowPath].Value, &fields) == nil && fields != nil {
		return fields
	}
	return map[string]json.RawMessage{}
}

// Overflows reports whether an object has begun to share a register.
func Overflows(o *crdt.Object) bool { return o != nil && o.Registers[OverflowPath].Value != nil }

// Expanded is an object as if each field had a register of its own. It is o itself for nearly all.
func Expanded(o *crdt.Object) *crdt.Object {
	if !Overflows(o) {
		return o
	}
	all := Written(o, nil)
	for path, value := range overflowOf(o) {
		if _, own := o.Registers[path]; !own && mayOverflow(path) {
			all.Registers[path] = crdt.Register{Write: o.Registers[OverflowPath].Write, Value: value}
		}
	}
	return all
}

// mayOverflow keeps out what decides when an object ends: each of those has to merge by itself.
func mayOverflow(path string) bool { return !Hidden(path) && !decidesLife(path) }

// Overflow is delta with the fields moved for which an object has no register left. o is nil for a new one.
func Overflow(o *crdt.Object, delta map[string][]byte) (map[string][]byte, error) {
	var have map[string]crdt.Register
	if o != nil {
		have = o.Registers
	}
	if _, written := delta[OverflowPath]; written || len(have)+len(delta) <= FieldsMax && !Overflows(o) {
		return delta, nil
	}
	shared, own, room := overflowOf(o), maps.Clone(delta), FieldsMax-len(have)
	shallowFirst := func(a, b string) int {
		return cmp.Or(cmp.Compare(strings.Count(a, "/"), strings.Count(b, "/")), cmp.Compare(a, b))
	}
	changed := false
	for _, path := range slices.SortedFunc(maps.Keys(delta), shallowFirst) {
		_, isShared := shared[path]
		switch _, has := have[path]; {
		case has || !mayOverflow(path):
			continue
		case room > 0 && !isShared:
			room--
			continue
		case delta[path] == nil:
			delete(shared, path)
		default:
			shared[path] = delta[path]
		}
		delete(own, path)
		changed = true
	}
	var err error
	if changed {
		own[OverflowPath], err = json.Marshal(shared)
	}
	return own, err
}
