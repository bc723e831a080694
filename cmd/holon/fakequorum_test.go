package main

import (
	"context"
	"encoding/json"
	"fmt"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// Quorum returns the JSON in the ConfigMap "quorum", so that a script can set the answer.
func (f *fakeNode) Quorum() holonv1.Quorum {
	q := holonv1.Quorum{Node: "n1", Members: 3}
	if o, ok := f.cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: "quorum"}); ok {
		if err := json.Unmarshal([]byte(o.Value()["data"].(map[string]any)["json"].(string)), &q); err != nil {
			panic(err)
		}
	}
	return q
}

func (f *fakeNode) RecoverQuorum(_ context.Context, dryRun bool) (holonv1.QuorumRecovered, error) {
	q := f.Quorum()
	if q.InReach {
		return holonv1.QuorumRecovered{}, fmt.Errorf("%w: the voters are in reach", holonv1.ErrInvalid)
	}
	return holonv1.QuorumRecovered{Node: "n1", DryRun: dryRun, Former: q.Voters, Voters: []string{"n1"}}, nil
}
