package state

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// metadata.managedFields is kept as a list by (manager, operation, apiVersion,
// subresource), the set of each as one register. So two sides of a partition may
// apply under different managers, and after the merge each still owns what it
// applied. What it owned and the other side removed is dropped when the object is
// read: dropManaged.

// dropManaged takes paths that are not in the object any more out of its
// managedFields, and entries that own nothing then. Entries of a status are left
// alone, since most of it is derived. So is stringData, which a Secret never stores. (KEP-555 has the form of fieldsV1.)
func dropManaged(obj map[string]any) {
	meta, _ := obj["metadata"].(map[string]any)
	list, ok := meta["managedFields"].([]any)
	if !ok {
		return
	}
	kept := []any{}
	for _, entry := range list {
		e, _ := entry.(map[string]any)
		fields, ok := e["fieldsV1"].(map[string]any)
		if ok && e["subresource"] != "status" && len(fields) > 0 {
			if dropFields(fields, obj); len(fields) == 0 {
				continue
			}
		}
		kept = append(kept, entry)
	}
	if meta["managedFields"] = kept; len(kept) == 0 && len(list) > 0 {
		delete(meta, "managedFields")
	}
}

// dropFields removes the names in a set of fields that value has nothing for.
func dropFields(fields map[string]any, value any) {
	var index listIndex
	for name, below := range fields {
		child, there := memberOf(value, name, &index)
		if !there {
			if name != "f:stringData" {
				delete(fields, name)
			}
			continue
		}
		set, ok := below.(map[string]any)
		if !ok || len(set) == 0 {
			continue
		}
		if dropFields(set, child); len(set) == 0 {
			delete(fields, name)
		}
	}
}

// memberOf finds what a name in fieldsV1 stands for: f:<field>, k:<keys as JSON>,
// v:<value as JSON>, i:<index>, or the value itself, a dot.
func memberOf(value any, name string, index *listIndex) (any, bool) {
	kind, text, ok := strings.Cut(name, ":")
	if name == "." {
		return nil, true
	}
	if !ok {
		return nil, false
	}
	list, _ := value.([]any)
	switch kind {
	case "f":
		obj, _ := value.(map[string]any)
		child, there := obj[text]
		return child, there
	case "k", "v":
		want, err := parse([]byte(text))
		if err != nil {
			return nil, false
		}
		keys, isObject := want.(map[string]any)
		if kind == "v" {
			return index.find(list, nil, want)
		} else if isObject {
			return index.find(list, slices.AppendSeq([]string{}, maps.Keys(keys)), want)
		}
	case "i":
		var i int
		if json.Unmarshal([]byte(text), &i) == nil && i >= 0 && i < len(list) {
			return list[i], true
		}
	}
	return nil, false
}

// listIndex finds the elements of one list by their JSON, for each set of key fields. The zero value is ready for use.
type listIndex map[string]map[string]any

// keySetsMax bounds those sets. A list has one, but a client may write any managedFields.
const keySetsMax = 8

// find looks for the first element that is want, or that has want's fields if those are named.
func (x *listIndex) find(list []any, keys []string, want any) (item any, there bool) {
	slices.Sort(keys)
	set := fmt.Sprintf("%#v", keys)
	byText, made := (*x)[set]
	if !made && len(*x) < keySetsMax {
		byText = make(map[string]any, len(list))
		for _, item := range slices.Backward(list) {
			if text, ok := identifying(item, keys); ok {
				byText[text] = item
			}
		}
		if *x == nil {
			*x = listIndex{}
		}
		(*x)[set] = byText
	}
	text, ok := identifying(want, keys)
	item, there = byText[text]
	return item, there && ok
}

// identifying is the JSON of some fields of an element, or of all of it if keys is nil.
func identifying(item any, keys []string) (string, bool) {
	if keys == nil {
		text, err := appendJSON(nil, item, 0)
		return string(text), err == nil
	}
	obj, ok := item.(map[string]any)
	values := make([]any, len(keys))
	for i, name := range keys {
		value, there := obj[name]
		values[i], ok = value, ok && there
	}
	text, err := appendJSON(nil, values, 0)
	return string(text), ok && err == nil
}
