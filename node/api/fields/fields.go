// Package fields says for each field of each kind what holon does with it, one Table a
// kind, and reviews by them what clients send.
package fields

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// handling says what holon does with a field that a client sets. No field is
// dropped in silence: one that is not honoured is warned about, or refused where
// ignoring it would be dangerous or would start something else than was meant.
type handling uint8

const (
	_        handling = iota
	honoured          // as in Kubernetes
	filled            // decided by the server; what clients send means nothing, as in Kubernetes
	warned            // kept but without effect
	refused
)

// rules classify the fields of one type by path: a.b[].c goes through the
// elements of a list, a.* stands for all other keys of a map. A struct that is
// honoured has each of its fields classified; one that is warned about or refused
// is judged as a whole.
type rules struct {
	honoured, filled []string
	warned, refused  map[string]string // path -> why, and what to do instead
	// harmless are values that ask for what happens anyway, besides zero values.
	harmless map[string][]any
}

type rule struct {
	handling handling
	why      string
	harmless []any
}

// find looks up a path.
func (r *rules) find(path string) (found rule, known bool) {
	if why, is := r.refused[path]; is {
		found = rule{handling: refused, why: why}
	} else if why, is := r.warned[path]; is {
		found = rule{handling: warned, why: why}
	} else if slices.Contains(r.filled, path) {
		found.handling = filled
	} else if slices.Contains(r.honoured, path) {
		found.handling = honoured
	}
	found.harmless = r.harmless[path]
	return found, found.handling != 0
}

// Table holds the rules of one kind. Every command builds all tables as it starts, so they
// share the rules of the types that they have in common instead of copying them.
type Table []mount

// mount is a type's rules at one place in a kind.
type mount struct {
	prefix string // empty, or a path and a dot
	rules  *rules
}

// at mounts rules at a path.
func (r rules) at(path string) Table { return Table{{strings.TrimPrefix(path+".", "."), &r}} }

// merged joins tables. Where they overlap, the last one counts.
func merged(tables ...Table) Table { return slices.Concat(tables...) }

// find looks up a full path.
func (t Table) find(path string) (rule, bool) {
	for _, m := range slices.Backward(t) {
		if rest, below := strings.CutPrefix(path, m.prefix); below {
			if found, known := m.rules.find(rest); known {
				return found, true
			}
		}
	}
	return rule{}, false
}

// Review compares an object as it was sent with the table. What has no effect is said to
// warn, what is refused returned.
func (t Table) Review(value map[string]any, warn func(format string, args ...any)) field.ErrorList {
	v := reviewer{table: t, warn: warn}
	v.children("", nil, value)
	return v.errs
}

type reviewer struct {
	table Table
	warn  func(format string, args ...any)
	errs  field.ErrorList
}

func (v *reviewer) children(rule string, at *field.Path, value map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(value)) {
		path := strings.TrimPrefix(rule+"."+name, ".")
		child := field.NewPath(name)
		if at != nil {
			child = at.Child(name)
		}
		if _, known := v.table.find(path); !known {
			if _, any := v.table.find(rule + ".*"); any {
				path, child = rule+".*", at.Key(name)
			}
		}
		v.value(path, child, value[name])
	}
}

func (v *reviewer) value(path string, at *field.Path, value any) {
	rule, _ := v.table.find(path)
	// An empty struct asks for its default, unless its presence alone is the wish (secret: {}).
	_, isStruct := value.(map[string]any)
	if IsZero(value) && (rule.handling != refused || !isStruct) || rule.isHarmless(value) {
		return
	}
	switch rule.handling {
	case filled:
	case warned:
		v.warn("%s: %s", at, rule.why)
	case honoured:
		switch inner := value.(type) {
		case map[string]any:
			if v.table.hasChildren(path) {
				v.children(path, at, inner)
			}
		case []any:
			for i, element := range inner {
				if m, ok := element.(map[string]any); ok && v.table.hasChildren(path+"[]") {
					v.children(path+"[]", at.Index(i), m)
				}
			}
		}
	case refused:
		v.errs = append(v.errs, field.Forbidden(at, rule.why))
	default:
		v.errs = append(v.errs, field.Forbidden(at, "this version of holon does not know this field"))
	}
}

func (t Table) hasChildren(path string) bool {
	path += "."
	return slices.ContainsFunc(t, func(m mount) bool {
		if rest, below := strings.CutPrefix(path, m.prefix); below {
			return m.rules.hasPrefix(rest)
		}
		return strings.HasPrefix(m.prefix, path)
	})
}

// hasPrefix reports whether any rule's path begins with prefix.
func (r *rules) hasPrefix(prefix string) bool {
	matches := func(path string) bool { return strings.HasPrefix(path, prefix) }
	if slices.ContainsFunc(r.honoured, matches) || slices.ContainsFunc(r.filled, matches) {
		return true
	}
	for _, reasons := range []map[string]string{r.warned, r.refused} {
		for path := range reasons {
			if matches(path) {
				return true
			}
		}
	}
	return false
}

func (r rule) isHarmless(value any) bool {
	for _, h := range r.harmless {
		if fmt.Sprint(h) == fmt.Sprint(value) {
			return true
		}
	}
	return false
}

// IsZero tells values that ask for nothing: null, false, 0, "", and what holds only such.
func IsZero(value any) bool {
	switch v := value.(type) {
	case nil:
		return true
	case bool:
		return !v
	case string:
		return v == ""
	case int64:
		return v == 0
	case float64:
		return v == 0
	case []any:
		return len(v) == 0
	case map[string]any:
		for _, inner := range v {
			if !IsZero(inner) {
				return false
			}
		}
		return true
	}
	return false
}
