// Package definitions keeps the core's set of kinds in step with the CustomResourceDefinitions. The core needs only their names and
// scopes: to find owners, to empty namespaces, and to count generations.
package definitions

import (
	"maps"
	"reflect"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Table owns Env.Kinds.
type Table struct {
	env *step.Env
	all map[state.Key]*state.Definition
}

// New begins with the built-in kinds.
func New(env *step.Env) *Table {
	env.Kinds = state.Builtin()
	return &Table{env: env, all: map[state.Key]*state.Definition{}}
}

// Read takes a changed definition. One that makes no sense defines nothing.
func (t *Table) Read(key state.Key, rec *crdt.Record) error {
	d, invalid := state.DecodeDefinition(key, rec)
	if reflect.DeepEqual(d, t.all[key]) {
		return invalid
	}
	if t.all[key] = d; d == nil {
		delete(t.all, key)
	}
	set, err := state.WithDefinitions(slices.Collect(maps.Values(t.all)))
	if err != nil {
		return err
	}
	t.env.Kinds = set
	return invalid
}

// Audit compares the definitions with their records.
func (t *Table) Audit(say step.Say) {
	for key, kept := range t.all {
		if d, _ := state.DecodeDefinition(key, t.env.Records.Record(key)); !reflect.DeepEqual(d, kept) {
			say("%s says %+v, kept is %+v", key, d, kept)
		}
	}
}
