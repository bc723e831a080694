package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/core"
	"holon/node/internal/object"
)

// noteConflicts remembers what is in conflict in a record that has changed.
func (n *Node) noteConflicts(c core.Change) {
	if found := state.Conflicts(c.Key, c.Record); len(found) > 0 {
		n.conflicts.Store(c.Key, found)
	} else if _, had := n.conflicts.LoadAndDelete(c.Key); !had {
		return
	}
	n.views.conflicts.Add(1)
}

// writers names the members by the IDs under which they write.
func (n *Node) writers() map[crdt.ReplicaID]string {
	names := map[crdt.ReplicaID]string{}
	for _, m := range n.view.Load().Members {
		if m.Status != nil {
			names[m.Status.Replica] = m.Name
		}
	}
	return names
}

// Conflicts lists what is in conflict in this node's replica.
func (n *Node) Conflicts(context.Context) ([]kinds.ConflictSpec, error) {
	names := n.writers()
	version := func(v state.Version) kinds.Version {
		name, ok := names[v.Replica]
		if !ok {
			name = "replica " + v.Replica.String()
		}
		return kinds.Version{Value: v.Value, Node: name}
	}
	list := []kinds.ConflictSpec{}
	n.conflicts.Range(func(k, v any) bool {
		key := object.APIKey(k.(state.Key))
		_, kind := state.KindOf(key.Resource)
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

// Settle answers one conflict.
func (n *Node) Settle(ctx context.Context, k cache.Key, field string, loser int) error {
	key := state.MakeKey(k.Resource, k.Namespace, k.Name)
	known, _ := n.conflicts.Load(key)
	found, _ := known.([]state.Conflict)
	for _, c := range found {
		if c.Field == field || c.Path == field {
			_, err := n.ask(ctx, core.Settle{Key: key, Path: c.Path, Loser: loser})
			return object.APIError(err)
		}
	}
	return fmt.Errorf("%w: no conflict of %s at %q", api.ErrNotFound, key, field)
}

// Compact frees what removed fields hold of an object.
func (n *Node) Compact(ctx context.Context, k cache.Key, recreate bool) (string, error) {
	uid, err := object.NewUID()
	if err != nil {
		return "", err
	}
	_, err = n.ask(ctx, core.Compact{Key: state.MakeKey(k.Resource, k.Namespace, k.Name), Recreate: recreate, NewUID: uid})
	return uid.String(), object.APIError(err)
}
