package main

import (
	"context"
	"encoding/json"
	"fmt"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
)

// moreVolumes are those that a script has put into the ConfigMap volumes, as JSON.
func (f *fakeNode) moreVolumes() (more []api.VolumeInfo, err error) {
	o, ok := f.cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: "volumes"})
	if !ok {
		return nil, nil
	}
	err = json.Unmarshal([]byte(o.Value()["data"].(map[string]any)["list"].(string)), &more)
	return more, err
}

// UndeleteVolume knows only default/data as a claim that exists.
func (f *fakeNode) UndeleteVolume(_ context.Context, u api.VolumeUndeletion) (api.VolumeUndeleted, error) {
	switch {
	case u.Volume == "pvc-1":
		return api.VolumeUndeleted{}, fmt.Errorf("%w: default/data is bound to this volume already", api.ErrStays)
	case u.Claim == "data":
		return api.VolumeUndeleted{Volume: "pvc-new", Replaced: "n1/pvc-1"}, nil
	}
	return api.VolumeUndeleted{Volume: "pvc-new", Created: true}, nil
}
