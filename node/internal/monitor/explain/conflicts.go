package explain

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/kinds"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// NoteConflicts remembers what is in conflict in a record that has changed.
func (x *Explainer) NoteConflicts(kind *state.Kind, c core.Change) {
	found := kind.Conflicts(c.Record)
	if kind.Resource == "" {
		found = state.Unserved(c.Record)
	}
	if len(found) > 0 {
		x.conflicts.Store(c.Key, found)
	} else if _, had := x.conflicts.LoadAndDelete(c.Key); !had {
		return
	}
	x.conflictChanges.Add(1)
}

// writers names the members by the IDs under which they write.
func (x *Explainer) writers() map[crdt.ReplicaID]string {
	names := map[crdt.ReplicaID]string{}
	for _, m := range x.cfg.View().Members {
		if m.Status != nil {
			names[m.Status.Replica] = m.Name
		}
	}
	return names
}

// Conflicts lists what is in conflict in this node's replica.
func (x *Explainer) Conflicts(context.Context) ([]kinds.ConflictSpec, error) {
	names := x.writers()
	version := func(v state.Version) kinds.Version {
		name, ok := names[v.Replica]
		if !ok {
			name = "replica " + v.Replica.String()
		}
		return kinds.Version{Value: v.Value, Node: name}
	}
	list := []kinds.ConflictSpec{}
	x.conflicts.Range(func(k, v any) bool {
		key := object.APIKey(k.(state.Key))
		kind := cmp.Or(x.cfg.Cache.Now().Kinds().Look(key.Resource).Kind, key.Resource)
		for _, c := range v.([]state.Conflict) {
			item := kinds.ConflictSpec{
				Kind: kind, Resource: key.Resource, Namespace: key.Namespace, Name: key.Name, Field: c.Field,
				Winner: version(c.Winner), Losers: []kinds.Version{},
			}
			for _, l := range c.Losers {
				item.Losers = append(item.Losers, version(l))
			}
			list = append(list, item)
		}
		return true
	})
	slices.SortFunc(list, func(a, b kinds.ConflictSpec) int {
		return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Kind, b.Kind), strings.Compare(a.Name, b.Name), strings.Compare(a.Field, b.Field))
	})
	return list, nil
}

// ConflictsOf lists the conflicts in one record.
func (x *Explainer) ConflictsOf(key state.Key) []state.Conflict {
	known, _ := x.conflicts.Load(key)
	found, _ := known.([]state.Conflict)
	return found
}
