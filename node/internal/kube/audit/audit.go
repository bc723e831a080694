// Package audit gathers what a request has done while it is being served. node/internal/audit keeps the result.
package audit

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Bounds of one entry.
const (
	changedMax = 8
	notesMax   = 4
	textMax    = 253 // bytes, as the longest name
	depthMax   = 4   // of the fields that are named
)

// Trail is what one request has done so far. Its methods may be called concurrently.
type Trail struct {
	mu      sync.Mutex
	wrote   bool
	name    string
	changed []string
	notes   []string
}

type trailKey struct{}

// With gives a request its trail.
func With(ctx context.Context, t *Trail) context.Context {
	return context.WithValue(ctx, trailKey{}, t)
}

func edit(ctx context.Context, change func(*Trail)) {
	if t, has := ctx.Value(trailKey{}).(*Trail); has {
		t.mu.Lock()
		defer t.mu.Unlock()
		change(t)
	}
}

// Note adds a remark, which must not quote an object.
func Note(ctx context.Context, text string) {
	edit(ctx, func(t *Trail) { t.notes = add(t.notes, notesMax, text) })
}

// About notes the name of the object that a request has in its body.
func About(ctx context.Context, name string) { edit(ctx, func(t *Trail) { t.name = name }) }

// Wrote notes that a request has stored something. changed are the names of fields or of objects.
func Wrote(ctx context.Context, changed ...string) {
	edit(ctx, func(t *Trail) {
		t.wrote = true
		for _, one := range changed {
			t.changed = add(t.changed, changedMax, one)
		}
	})
}

// Read returns what was noted.
func (t *Trail) Read() (wrote bool, name string, changed, notes []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wrote, t.name, t.changed, t.notes
}

func add(list []string, most int, text string) []string {
	switch text = Clean(text); {
	case slices.Contains(list, text) || len(list) > most:
		return list
	case len(list) == most:
		return append(list, "...")
	}
	return append(list, text)
}

// Clean bounds a client's text, and leaves nothing in it that a terminal would act on.
func Clean(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, strings.ToValidUTF8(text[:min(len(text), textMax)], "?"))
}

// Fields names where two states of an object differ. A list counts as one field.
func Fields(old, next map[string]any) (names []string) {
	var walk func(at []string, old, next map[string]any)
	walk = func(at []string, old, next map[string]any) {
		keys := slices.AppendSeq(slices.Collect(maps.Keys(old)), maps.Keys(next))
		slices.Sort(keys)
		for _, key := range slices.Compact(keys) {
			if len(names) > changedMax || unsaid[key] || reflect.DeepEqual(old[key], next[key]) {
				continue
			}
			was, _ := old[key].(map[string]any)
			is, _ := next[key].(map[string]any)
			if path := append(slices.Clip(at), key); len(was)+len(is) > 0 && len(path) < depthMax {
				walk(path, was, is)
			} else {
				names = append(names, strings.Join(path, "."))
			}
		}
	}
	walk(nil, old, next)
	return names
}

// unsaid change with every write.
var unsaid = map[string]bool{"managedFields": true, "kubectl.kubernetes.io/last-applied-configuration": true}
