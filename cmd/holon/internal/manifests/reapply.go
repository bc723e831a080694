package manifests

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"holon/crdt/state/schema"
)

// reapply gives what live becomes when a text that said was says now: fields of now are set,
// those that was had and now lacks go, all others stay. Types and keys of lists are those
// that the nodes merge by.
func reapply(t *schema.Type, was, now, live any) any {
	switch now := now.(type) {
	case map[string]any:
		before, _ := was.(map[string]any)
		if live, ok := live.(map[string]any); ok {
			return reapplyFields(t, before, now, live)
		}
	case []any:
		before, _ := was.([]any)
		live, ok := live.([]any)
		if ok && t.Elem() != nil {
			return reapplyElements(t, before, now, live)
		}
	}
	return now
}

func reapplyFields(t *schema.Type, was, now, live map[string]any) map[string]any {
	out := maps.Clone(live)
	for name, old := range was {
		if _, stays := now[name]; stays {
			continue
		}
		delete(out, name)
		if rest := othersIn(t.Field(name), old, live[name]); rest != nil {
			out[name] = rest
		}
	}
	for name, value := range now {
		if value == nil { // asks for the default
			delete(out, name)
			continue
		}
		out[name] = reapply(t.Field(name), was[name], value, live[name])
	}
	if t != nil && t.Choice && !reflect.DeepEqual(out, live) {
		maps.DeleteFunc(out, func(name string, _ any) bool { return now[name] == nil })
	}
	return out
}

// othersIn is what stays of a field that a text does not have any more: what others have put
// into a map or a list with keys; nil if nothing does.
func othersIn(t *schema.Type, was, live any) any {
	if t == nil {
		return nil
	}
	switch was := was.(type) {
	case map[string]any:
		if live, ok := live.(map[string]any); ok && t.Kind == schema.Map {
			if rest := reapplyFields(t, was, nil, live); len(rest) > 0 {
				return rest
			}
		}
	case []any:
		if live, ok := live.([]any); ok && t.Elem() != nil {
			if rest := reapplyElements(t, was, nil, live); len(rest) > 0 {
				return rest
			}
		}
	}
	return nil
}

// reapplyElements gives the elements of now in their order, and behind each those of others
// that follow it in live.
func reapplyElements(t *schema.Type, was, now, live []any) []any {
	names, had, have := elementNames(t, now), byName(t, was), byName(t, live)
	others, last := map[string][]any{}, ""
	for i, name := range elementNames(t, live) {
		if slices.Contains(names, name) {
			last = name
		} else if _, ours := had[name]; !ours {
			others[last] = append(others[last], live[i])
		}
	}
	out := slices.Clone(others[""])
	for i, name := range names {
		out = append(out, reapply(t.Elem(), had[name], now[i], have[name]))
		out = append(out, others[name]...)
	}
	return out
}

func byName(t *schema.Type, list []any) map[string]any {
	out := make(map[string]any, len(list))
	for i, name := range elementNames(t, list) {
		out[name] = list[i]
	}
	return out
}

// elementNames tells the elements of a list apart by their keys, and equal ones by a count,
// as the store does: a variable may be there twice.
func elementNames(t *schema.Type, list []any) []string {
	times := map[string]int{}
	names := make([]string, len(list))
	for i, item := range list {
		values := []any{item}
		if keys := t.Keys(); keys != nil {
			fields, _ := item.(map[string]any)
			values = values[:0]
			for _, key := range keys {
				value := fields[key]
				if value == nil {
					value = schema.KeyDefaults[key]
				}
				values = append(values, value)
			}
		}
		name := fmt.Sprintf("%#v", values)
		times[name]++
		names[i] = fmt.Sprint(name, times[name])
	}
	return names
}
