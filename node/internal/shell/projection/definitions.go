package projection

import (
	"maps"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/kube/custom"
	"holon/node/internal/shell/object"
)

// definitions are the CustomResourceDefinitions that are stored.
type definitions struct {
	set     custom.Set
	records map[state.Key]record
	taken   map[string]string // as custom.Set.Kinds said last
}

// define publishes the kinds of changed definitions, and then the definitions: who sees one established finds its kind served.
func (p *Projection) define(changed []core.Change) {
	d, row := &p.definitions, state.Builtin().Look(state.Definitions)
	touched := map[state.Key]bool{}
	for _, c := range changed {
		touched[c.Key] = true
		key, source := object.APIKey(c.Key), &shared{c.Stored, row}
		is, err := state.DecodeDefinition(c.Key, c.Record)
		if delete(d.records, c.Key); p.sourceOf(row, c) != nil {
			d.records[c.Key] = record{c.Stored, c.Token}
			if is != nil {
				err = d.set.Put(is, func() map[string]any { return source.Value(key) })
			}
		}
		if is == nil || err != nil {
			d.set.Remove(key.Name)
		}
		if err != nil {
			p.log.Warn("a CustomResourceDefinition is not served", "name", key.Name, "error", err)
		}
	}
	set, taken, err := d.set.Kinds()
	if err != nil {
		p.log.Error("cannot serve the defined kinds", "error", err)
		return
	}
	p.setKinds(set)
	for _, names := range []map[string]string{taken, d.taken} {
		for resource := range maps.Keys(names) {
			touched[state.DefinitionKey(resource)] = true
		}
	}
	d.taken = taken
	var states []cache.Object
	for key := range touched {
		o := cache.Object{Key: object.APIKey(key)}
		if r, stored := d.records[key]; stored {
			o.Token, o.Source = r.token, established{&shared{r.stored, row}, taken[o.Name]}
		}
		states = append(states, o)
	}
	p.published(p.cache.Apply(newest(states)))
}

// established is a definition with its status.
type established struct {
	*shared
	taken string
}

// Value implements cache.Source.
func (e established) Value(k cache.Key) map[string]any {
	return custom.WithStatus(e.shared.Value(k), e.taken)
}
