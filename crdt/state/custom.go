package state

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state/schema"
)

// A custom object is stored under its Definition's name, with two fields of holon's own. Its registers say all that Build needs, so
// nodes store and relay objects whose Definition they lack.
const (
	// VersionField names the version of the kind in which an object was stored.
	VersionField = "holon.dev/version"
	// BodyField holds all but metadata and status if versions differ in more than their names. Fields of two versions must not mix.
	BodyField = "holon.dev/body"

	versionPath = "/holon.dev~1version"
)

// IsCustom reports whether an object is of a kind that a user has defined.
func IsCustom(o *crdt.Object) bool { return o != nil && o.Registers[versionPath].Value != nil }

// anyCustom is the row of a custom object whose Definition is not here. Each of its top-level fields is one register.
var anyCustom = &Kind{
	Kind: "CustomObject", Source: Stored, Reader: Anybody, Custom: true, Generations: true, Status: true, WholeStatus: true,
	Schema: schema.NewResource(nil).Opened(),
}

// OfObjects is Of, but knows custom objects by their registers when their kind is not in the set.
func (r *Registry) OfObjects(key Key, objects ...*crdt.Object) *Kind {
	if k := r.Of(key); k != unknown || !slices.ContainsFunc(objects, IsCustom) {
		return k
	}
	return anyCustom
}

// IsBody reports whether a top-level field is what the author of an object asks for, such as its spec.
func IsBody(field string) bool {
	return field != "apiVersion" && field != "kind" && field != "metadata" && field != "status"
}

func inBody(path string) bool {
	field, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return !Hidden(path) && IsBody(field)
}

// Wrap is the stored form of a custom object of a version. whole keeps its body in one piece. It shares the fields' values.
func Wrap(value map[string]any, version string, whole bool) map[string]any {
	stored := maps.Clone(value)
	if stored[VersionField] = version; !whole {
		return stored
	}
	body := map[string]any{}
	for field, v := range stored {
		if IsBody(field) {
			body[field] = v
		}
	}
	maps.DeleteFunc(stored, func(field string, _ any) bool { return IsBody(field) && field != VersionField })
	if status, has := stored["status"]; has {
		stored["status"] = map[string]any{VersionField: version, BodyField: status}
	}
	stored[BodyField] = body
	return stored
}

// Unwrap is the inverse of Wrap. After a merge the status may be of another version than the body, and is left out then.
func Unwrap(stored map[string]any) (value map[string]any, version string) {
	value = maps.Clone(stored)
	if body, whole := value[BodyField].(map[string]any); whole {
		maps.DeleteFunc(value, func(field string, _ any) bool { return IsBody(field) })
		maps.Copy(value, body)
	}
	version, _ = value[VersionField].(string)
	delete(value, VersionField)
	if status, _ := value["status"].(map[string]any); status[VersionField] != nil {
		if value["status"] = status[BodyField]; status[VersionField] != version {
			delete(value, "status")
		}
	}
	return value, version
}

// Changes is the function Changes for an object of the kind. The schema of a custom one may have changed since its registers were
// written, so a new body is compared with those, and not with the old one.
func (k *Kind) Changes(have map[string]crdt.Register, old, next map[string][]byte) map[string][]byte {
	if !k.Custom {
		return Changes(have, old, next)
	}
	part := func(all map[string][]byte, body bool) map[string][]byte {
		some := maps.Clone(all)
		maps.DeleteFunc(some, func(path string, _ []byte) bool { return inBody(path) != body })
		return some
	}
	delta, body := Changes(have, part(old, false), part(next, false)), part(next, true)
	if len(Diff(part(old, true), body)) == 0 {
		return delta
	}
	stored := map[string][]byte{}
	for path, g := range have {
		stored[path] = g.Value
	}
	maps.Copy(delta, Diff(part(stored, true), body))
	return delta
}

// replacedByWhole reports whether a register of a custom object is left over from a schema under which it had more of them.
func replacedByWhole(o *crdt.Object, path string) bool {
	return o.Registers[path].Value == nil && below(path, func(p string) bool { return content(o.Registers[p].Value) })
}

// LostRemovals lists the fields that one side removed from a custom object while the other stored them in one piece with others,
// as a new schema asked. They are back, and no register shows a conflict.
func LostRemovals(ours, theirs, joined *crdt.Record) (fields []string) {
	now := joined.Live()
	if !IsCustom(now) || ours.Objects[now.UID] == nil {
		return nil
	}
	was := ours.Objects[now.UID]
	unseen := func(path string) bool {
		g := now.Registers[path]
		return content(g.Value) && !content(was.Registers[path].Value) && g.Dot.Counter > ours.Vector[g.Dot.Replica]
	}
	for _, path := range sortedPaths(was) {
		if g := was.Registers[path]; g.Value == nil && g.Dot.Counter > theirs.Vector[g.Dot.Replica] && UsersWrite(path) && below(path, unseen) {
			fields = append(fields, FieldName(path))
		}
	}
	return fields
}

// Covered lists the values that a custom object holds in one piece and does not show, because another side of a split has written
// the same fields one by one, under another schema. No register shows a conflict. had are the records before the merge.
func Covered(joined *crdt.Record, had ...*crdt.Record) (lost []Conflict) {
	lost = covered(joined.Live())
	for _, rec := range had {
		known := covered(rec.Live())
		lost = slices.DeleteFunc(lost, func(c Conflict) bool {
			return slices.ContainsFunc(known, func(k Conflict) bool { return reflect.DeepEqual(k, c) })
		})
	}
	return lost
}

func covered(o *crdt.Object) (lost []Conflict) {
	if !IsCustom(o) {
		return nil
	}
	pieces := map[string]crdt.Register{}
	for path, g := range o.Registers {
		if g.Value != nil && inBody(path) {
			below(path, func(p string) bool {
				if content(o.Registers[p].Value) {
					pieces[p] = o.Registers[p]
				}
				return false
			})
		}
	}
	if len(pieces) == 0 {
		return nil
	}
	leaves := func(value map[string]any, err error) (all map[string][]byte) {
		if err == nil { // or readers are told that the object cannot be built
			all, _ = Flatten(value)
		}
		return all
	}
	shown := leaves(BuildObject(o))
	for _, piece := range slices.Sorted(maps.Keys(pieces)) {
		held := leaves(Build(map[string][]byte{piece: pieces[piece].Value}))
		for _, path := range slices.Sorted(maps.Keys(held)) {
			if string(held[path]) != "{}" && !bytes.Equal(held[path], shown[path]) {
				lost = append(lost, Conflict{Path: path, Field: FieldName(path), Losers: []Version{{held[path], pieces[piece].Stamp.Replica}}})
			}
		}
	}
	return lost
}

// UnservedPath stands for the conflict of a custom object whose kind is not served.
const UnservedPath = "#unserved"

// Unserved is that conflict; none for any other object.
func Unserved(rec *crdt.Record) []Conflict {
	live := rec.Live()
	if !IsCustom(live) {
		return nil
	}
	return []Conflict{{
		Path: UnservedPath, Field: "unserved", Winner: Version{Replica: live.Birth.Stamp.Replica}, Losers: []Version{{essence(live), live.Birth.Stamp.Replica}},
	}}
}

// Inherit adds to a write that an object takes the place of another one, whose dependants then are its own.
func Inherit(delta map[string][]byte, from *crdt.Object) {
	for _, uid := range Names(from) {
		delta[formerPrefix+uid] = present
	}
}

// MergedReason is that of the Event about a custom object to which both sides of a split have written.
const MergedReason = "Merged"

// AsWritten is a stored value as a client would write it. version is that of a custom object, and empty for any other.
func AsWritten(key Key, stored map[string]any) (value map[string]any, version string, err error) {
	if key.Resource() == Definitions {
		value, err = UnpackDefinition(stored)
		return value, "", err
	}
	value, version = Unwrap(stored)
	return value, version, nil
}
