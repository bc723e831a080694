package testnet

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/schema"
	"holon/node/core"
)

// customFeature: clients define a kind, change and delete it, and write its objects.
var customFeature = feature{
	name:  "custom",
	needs: []string{"lives"},
	tune: func(h *history) {
		h.blackouts = true
		h.faultsAtLeast(4)
	},
	rises: []string{"Defined", "CustomDeleted", "CustomTold"},
	join: func(w *World) role {
		return role{operate: w.operators.operate, often: 60, judge: w.operators.judge}
	},
}

const widgets = "widgets.sim.example.com"

// operators are clients that define a kind, change its schema and delete it, and write its objects. Each value that they write is
// unique, so that at the end it is either there, or somebody has knowingly replaced it, or holon has said that it is lost.
type operators struct {
	part
	values  int
	written map[string]edit // the acknowledged ones
	known   map[string]bool // those whose end somebody has caused or was told of
	specs   []writtenSpec
	doomed  map[crdt.UID]bool
	// quarantined: a node has set a whole record aside, with any tombstone in it (seed 69).
	quarantined bool
}

// edit is where a value was written.
type edit struct {
	key   state.Key
	field string
	node  *Node
}

// writtenSpec is a spec as one write left it.
type writtenSpec struct {
	key     state.Key
	authors []string // what Events may call its node
	fields  map[string]any
}

func newOperators(p part) *operators {
	return &operators{part: p, written: map[string]edit{}, known: map[string]bool{}, doomed: map[crdt.UID]bool{}}
}

func (o *operators) operate(n *Node) {
	rng := o.rng
	key := state.MakeKey(widgets, "default", fmt.Sprint("w", rng.IntN(4)))
	live, definition := n.newest[key].Live(), n.seen[state.DefinitionKey(widgets)].Live()
	switch k := rng.IntN(40); {
	case definition == nil || k < 4:
		o.define(n)
	case k == 4:
		o.undefine(n)
	case k < 7 && live != nil:
		o.doomed[live.UID] = true
		n.mutate(core.Mutate{Key: key, UID: live.UID, Delete: true})
	case k < 11 && live != nil:
		owner := map[string]any{"apiVersion": "sim.example.com/v1", "kind": "Widget", "name": string(key[len(key)-2:]), "uid": live.UID.String()}
		n.put(state.MakeKey(state.ConfigMaps, "default", fmt.Sprint("of-", live.UID)), map[string]any{"metadata": map[string]any{"ownerReferences": []any{owner}}})
	case k < 14:
		o.w.lives.letGo(n, true)
	case live != nil || !state.LifeOf(definition).Deleting:
		o.write(n, key, bytes.Contains(definition.Registers["/spec/versions"].Value, []byte("whole")))
	}
}

// define makes the definition, or changes whether a spec merges in one piece. The core reads no schema, so a word stands for it.
func (o *operators) define(n *Node) {
	o.w.Counts.Defined++
	n.put(state.DefinitionKey(widgets), map[string]any{"spec": map[string]any{
		"group": "sim.example.com", "scope": "Namespaced", "names": map[string]any{"plural": "widgets", "kind": "Widget"},
		"versions": []any{map[string]any{"name": "v1", "storage": true, "packedSchema": []string{"whole", "fields"}[o.rng.IntN(2)]}},
	}})
}

// undefine dooms what the deleter has, and what the same nodes had made before that.
func (o *operators) undefine(n *Node) {
	for key, rec := range n.newest {
		if had := rec.Live(); had != nil && key.Resource() == widgets {
			o.doomOlder(had.Birth.Dot)
		}
	}
	n.remove(state.DefinitionKey(widgets))
}

func (o *operators) doomOlder(birth crdt.Dot) {
	for _, other := range o.w.nodes {
		for key, rec := range other.newest {
			for uid, made := range crdt.Join(rec, nil).Objects {
				if key.Resource() == widgets && made.Birth.Dot.Replica == birth.Replica && made.Birth.Dot.Counter <= birth.Counter {
					o.doomed[uid] = true
				}
			}
		}
	}
}

// write sets or removes one field of a spec, as the API would under the schema that a node has.
func (o *operators) write(n *Node, key state.Key, whole bool) {
	row, spec := *(&state.Definition{Resource: widgets}).Kind(), schema.NewCollection(schema.Map, &schema.Type{})
	spec.Whole = whole
	row.Schema = schema.NewResource(map[string]*schema.Type{"spec": spec})
	o.values++
	field, value := fmt.Sprint("f", o.rng.IntN(4)), fmt.Sprint("x", o.values)
	op := core.Mutate{Key: key, Create: true, NewUID: state.DerivedUID("widget", value)}
	object := map[string]any{state.VersionField: "v1", "spec": map[string]any{}}
	var err error
	if live := n.newest[key].Live(); live != nil {
		op.Create, op.UID, object = false, live.UID, o.build(live)
		op.Old, err = row.Flatten(object)
	} else if o.rng.IntN(3) == 0 {
		object["metadata"] = map[string]any{"finalizers": []any{"sim.io/f0"}}
	}
	fields := specOf(object)
	o.known[fmt.Sprint(fields[field])] = true
	if object["spec"], fields[field] = fields, value; o.rng.IntN(6) == 0 {
		delete(fields, field)
		o.known[value] = true
	}
	if err == nil {
		op.New, err = row.Flatten(object)
	}
	if err != nil {
		o.w.violate("world: %v", err)
		return
	}
	o.w.did("%s: %s gets %v, whole=%v", n.name, key, fields, whole)
	o.specs = append(o.specs, writtenSpec{key, []string{n.name, fmt.Sprint("replica ", n.core.Replica())}, fields})
	n.write(key, op, func(*crdt.Record) { o.written[value] = edit{key, field, n} })
}

func (o *operators) build(object *crdt.Object) map[string]any {
	value, err := state.BuildObject(object)
	if err != nil {
		o.w.violate("anytime: a custom object cannot be built: %v", err)
	}
	return value
}

func specOf(object map[string]any) map[string]any {
	if spec, has := object["spec"].(map[string]any); has {
		return spec
	}
	return map[string]any{}
}

// audit notes which values a step has told of, and judges what the node has deleted itself.
func (o *operators) audit(n *Node, key state.Key, before, after *crdt.Record, facts []core.Fact) {
	if key.Resource() != widgets {
		return
	}
	for _, f := range facts {
		if f.About == key && f.Warning {
			o.w.Counts.CustomTold++
			o.w.did("%s: %s %s: %s", n.name, f.Reason, key, f.Message)
			o.tellLost(key, f.Message)
			if f.Reason == "Quarantined" { // which keeps the whole record
				o.quarantined = true
				for _, object := range crdt.Join(before, nil).Objects {
					o.tell(fmt.Sprint(o.build(object)))
				}
			}
		}
	}
	for _, c := range state.Builtin().OfObjects(key, after.Live()).Conflicts(after) {
		for _, loser := range c.Losers {
			o.tell(string(loser.Value))
		}
	}
	was := before.Live()
	if was == nil || after == nil || after.Objects[was.UID] == nil {
		return
	}
	now := after.Objects[was.UID]
	buried := now.Dead != nil && now.Dead.Dot.Replica == n.core.Replica()
	if buried && o.doomed[was.UID] {
		o.w.Counts.CustomDeleted++
		o.tell(fmt.Sprint(o.build(was)))
	}
	if (buried && after.Live() == nil || now.Dead == nil && state.LifeOf(now).Deleting) && !o.doomed[was.UID] && !o.w.lives.losers[was.UID] {
		o.w.violate("anytime: %s deletes %s, which nobody has given up", n.name, key)
	}
}

var valueText = regexp.MustCompile(`x\d+`)

// tell notes the values in a text.
func (o *operators) tell(text string) {
	for _, value := range valueText.FindAllString(text, -1) {
		o.known[value] = true
	}
}

var lostText = regexp.MustCompile(`^spec\.?(\w*): the value from (.+?) is lost`)

// tellLost notes the values that an Event stands for. It names a field and its author, and never quotes a value.
func (o *operators) tellLost(key state.Key, message string) {
	named := lostText.FindStringSubmatch(message)
	for _, spec := range o.specs {
		if named == nil || spec.key != key || !slices.Contains(spec.authors, named[2]) {
			continue
		}
		for field, value := range spec.fields {
			if named[1] == "" || named[1] == field {
				o.known[fmt.Sprint(value)] = true
			}
		}
	}
}

// diskLost gives up the values that a node has acknowledged, since they may have been on no other disk.
func (o *operators) diskLost(n *Node) {
	maps.DeleteFunc(o.written, func(_ string, at edit) bool { return at.node == n })
}

// judge looks for every acknowledged value.
func (o *operators) judge() {
	records := o.w.nodes[0].seen
	for _, value := range slices.Sorted(maps.Keys(o.written)) {
		at := o.written[value]
		if live := records[at.key].Live(); !o.known[value] && (live == nil || specOf(o.build(live))[at.field] != value) {
			o.w.violate("eventually: %s of %s was set to %s, which is gone, and nobody was told", at.field, at.key, value)
		}
	}
}
