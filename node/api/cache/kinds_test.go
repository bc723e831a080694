package cache

import (
	"errors"
	"slices"
	"testing"

	"holon/crdt/state"
)

func TestAResourceStartsOverWhenItsRowChanges(t *testing.T) {
	const widgets = "widgets.example.com"
	set := func() Kinds {
		r, err := state.NewRegistry(append(slices.Collect(state.Builtin().All()), &state.Kind{Resource: widgets})...)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	objects := func(resource, name string) []Object {
		return []Object{{Key: Key{Resource: resource, Name: name}, Source: Decoded{}}}
	}
	c, first, second := New(1, 1, nil), set(), set()
	if err := errors.Join(c.SetKinds(first, objects(widgets, "old")), c.Apply(objects(state.Nodes, "n1"), nil)); err != nil {
		t.Fatal(err)
	}
	before := c.Now()
	changed, errChanged := c.Watch(t.Context(), widgets, "", 0)
	same, errSame := c.Watch(t.Context(), state.Nodes, "", 0)
	if err := errors.Join(errChanged, errSame, c.SetKinds(second, objects(widgets, "new"))); err != nil {
		t.Fatal(err)
	}
	for s, want := range map[*State]struct {
		kinds Kinds
		name  string
	}{before: {first, "old"}, c.Now(): {second, "new"}} {
		if list := s.List(widgets, ""); s.Kinds() != want.kinds || len(list) != 1 || list[0].Name != want.name {
			t.Errorf("a state has %v, want %q and the kinds that came with it", list, want.name)
		}
	}
	if !errors.Is(changed.Err(), ErrGone) {
		t.Errorf("the watch of the changed kind ends with %v", changed.Err())
	}
	if _, err := c.Watch(t.Context(), widgets, "", before.rv); !errors.Is(err, ErrGone) {
		t.Errorf("a watch resumes across the change: %v", err)
	}
	if _, err := c.Watch(t.Context(), state.Nodes, "", before.rv); err != nil || same.Err() != nil || c.Now().Mark(state.Nodes) != before.Mark(state.Nodes) {
		t.Errorf("another kind is disturbed: %v, %v", err, same.Err())
	}
}
