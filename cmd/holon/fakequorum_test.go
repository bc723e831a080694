package main

import (
	"context"
	"encoding/json"
	"fmt"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
)

// Quorum returns the JSON in the ConfigMap "quorum", so that a script can set the answer.
func (f *fakeNode) Quorum() api.Quorum {
	q := api.Quorum{Node: "n1", Members: 3}
	if o, ok := f.cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: "quorum"}); ok {
		if err := json.Unmarshal([]byte(o.Value()["data"].(map[string]any)["json"].(string)), &q); err != nil {
			panic(err)
		}
	}
	return q
}

func (f *fakeNode) RecoverQuorum(_ context.Context, dryRun bool) (api.QuorumRecovered, error) {
	q := f.Quorum()
	if q.InReach {
		return api.QuorumRecovered{}, fmt.Errorf("%w: the voters are in reach", api.ErrInvalid)
	}
	return api.QuorumRecovered{Node: "n1", DryRun: dryRun, Former: q.Voters, Voters: []string{"n1"}}, nil
}
