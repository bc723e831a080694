package projection

import (
	"encoding/json"
	"log/slog"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// bare is a projection of a core that is alone.
type bare struct {
	*Projection
	core *core.Core
}

func newBare(t rapid.TB) *bare {
	cfg := core.Config{Node: "n1", Peer: "n1", Cluster: "0123456789abcdef0123456789abcdef", Replica: crdt.ReplicaID{1}, Passive: true}
	c, err := core.New(cfg, 0, func(string, func(string, []byte) error) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return &bare{New(cache.New(1, 1, nil), slog.New(slog.DiscardHandler), func(*state.Kind, core.Change) {}), c}
}

// TestNewest wants the last state of each object out of one batch, also when
// that is its absence: a pod was shown for ever that had been shown and taken
// back within one batch.
func TestNewest(t *testing.T) {
	key := func(name string) cache.Key {
		return cache.Key{Resource: "pods", Namespace: "default", Name: name}
	}
	value := func(n int64) cache.Source { return cache.Decoded{"n": n} }
	objects, gone := newest([]cache.Object{
		{Key: key("shown-then-gone"), Source: value(1)},
		{Key: key("gone-then-shown")},
		{Key: key("shown-twice"), Source: value(1)},
		{Key: key("shown-then-gone")},
		{Key: key("gone-then-shown"), Source: value(2)},
		{Key: key("shown-twice"), Source: value(2)},
	})
	if want := []cache.Key{key("shown-then-gone")}; !slices.Equal(gone, want) {
		t.Errorf("gone: %v, want %v", gone, want)
	}
	var names []string
	for _, o := range objects {
		names = append(names, o.Name)
		if o.Value()["n"] != int64(2) {
			t.Errorf("%s shows %v, which is not its newest state", o.Name, o.Value())
		}
	}
	if want := []string{"gone-then-shown", "shown-twice"}; !slices.Equal(names, want) {
		t.Errorf("shown: %v, want %v", names, want)
	}
}

func TestANamespaceThatIsShownAndDeletedInOneBatchIsGone(t *testing.T) {
	b, key := newBare(t), state.MakeKey(state.Namespaces, "", "shop")
	made := b.core.Step(0, core.Asked{Op: core.Mutate{Key: key, Create: true, NewUID: crdt.UID{1}, New: object.Created()}})
	deleted := b.core.Step(0, core.Asked{Op: core.Mutate{Key: key, UID: crdt.UID{1}, Delete: true}})
	b.Apply(slices.Concat(made.Changed, deleted.Changed), []core.Derived{{Key: key, Value: map[string]any{}, Token: 1}})
	if _, shown := b.cache.Get(object.APIKey(key)); shown || len(deleted.Changed) == 0 {
		t.Errorf("after %d changes it is shown: %t", len(deleted.Changed), shown)
	}
}

// TestSharedObjectsAreShownAsDecoded writes ConfigMaps at random, several to a
// batch. What readers make of the store's bytes is what the record decodes to, and
// watchers hear of exactly the batches after which that differs.
func TestSharedObjectsAreShownAsDecoded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := newBare(t)
		watcher, err := b.cache.Watch(t.Context(), state.ConfigMaps, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		defer watcher.Stop()
		shown := map[state.Key]map[string]any{} // decoded at once
		for range rapid.IntRange(1, 15).Draw(t, "batches") {
			var batch []core.Change
			after := map[state.Key]map[string]any{}
			for range rapid.IntRange(1, 3).Draw(t, "writes") {
				for _, c := range b.core.Step(0, core.Asked{Op: drawWrite(t, b)}).Changed {
					batch = append(batch, c)
					after[c.Key] = decoded(t, c)
				}
			}
			b.Apply(batch, nil)
			heard := map[state.Key]int{}
			for len(watcher.C) > 0 {
				o := (<-watcher.C).Object
				heard[state.MakeKey(o.Resource, o.Namespace, o.Name)]++
			}
			for key, value := range after {
				want := 0
				switch before := shown[key]; {
				case reflect.DeepEqual(before, value):
				case before != nil && value != nil && metaOf(before)["uid"] != metaOf(value)["uid"]:
					want = 2 // gone, and made again
				default:
					want = 1
				}
				o, there := b.cache.Get(object.APIKey(key))
				if there != (value != nil) || !reflect.DeepEqual(o.Value(), value) || heard[key] != want {
					t.Fatalf("%s is shown as %v, want %v; before %v; %d changes heard, want %d", key, o.Value(), value, shown[key], heard[key], want)
				}
				if there {
					want, _ := json.Marshal(o.WithVersion())
					if got, err := o.AppendJSON(nil); err != nil || string(got) != string(want) {
						t.Fatalf("%s is sent as %s, want %s: %v", key, got, want, err)
					}
				}
				if _, kept := o.Source.(*shared); there && !kept {
					t.Fatalf("the cache keeps a %T of %s", o.Source, key)
				}
				shown[key] = value
			}
		}
	})
}

func metaOf(value map[string]any) map[string]any { return value["metadata"].(map[string]any) }

// decoded is what a change shows, made at once; nil if nothing.
func decoded(t *rapid.T, c core.Change) map[string]any {
	o, ok, err := state.DecodeObject(c.Record)
	if err != nil {
		t.Fatal(err)
	}
	if !ok {
		return nil
	}
	return state.Builtin().Of(c.Key).WithMeta(c.Key, o.UID.String(), o.Value)
}

// drawWrite draws a create, an update of one field or a delete of one of two
// ConfigMaps. Values are few, so that writes of a batch undo each other.
func drawWrite(t *rapid.T, b *bare) core.Mutate {
	key := state.MakeKey(state.ConfigMaps, "default", rapid.SampledFrom([]string{"a", "b"}).Draw(t, "name"))
	field := rapid.SampledFrom([][]string{ // path, values
		{"/data/x", `"1"`, `"2"`, `"<\u003c\"é"`}, {"/data/a~1b", `""`}, {"/data", `{}`}, {"/immutable", `true`, `false`},
		{"/metadata/labels/l", `"v"`}, {`/metadata/finalizers/[="f"]`, `"f"`}, {`/metadata/finalizers/[="g"]`, `"g"`},
	}).Draw(t, "field")
	values := map[string][]byte{field[0]: nil}
	if i := rapid.IntRange(0, len(field)-1).Draw(t, field[0]); i > 0 {
		values[field[0]] = []byte(field[i])
	}
	var live *crdt.Object
	for c := range b.core.Snapshot() {
		if c.Key == key {
			live = c.Record.Live()
		}
	}
	op := core.Mutate{Key: key, New: values, NewUID: crdt.UID{byte(rapid.IntRange(1, 250).Draw(t, "uid"))}}
	if op.Create = live == nil; live != nil {
		op.UID, op.Old = live.UID, map[string][]byte{field[0]: live.Registers[field[0]].Value}
		op.Delete = rapid.IntRange(0, 9).Draw(t, "delete") == 0
	}
	return op
}
