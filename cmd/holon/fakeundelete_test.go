package main

import (
	"context"
	"encoding/json"
	"fmt"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// moreVolumes are those that a script has put into the ConfigMap volumes, as JSON.
func (f *fakeNode) moreVolumes() (more []holonv1.VolumeInfo, err error) {
	o, ok := f.cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: "volumes"})
	if !ok {
		return nil, nil
	}
	err = json.Unmarshal([]byte(o.Value()["data"].(map[string]any)["list"].(string)), &more)
	return more, err
}

// UndeleteVolume knows only default/data as a claim that exists.
func (f *fakeNode) UndeleteVolume(_ context.Context, u holonv1.VolumeUndeletion) (holonv1.VolumeUndeleted, error) {
	switch {
	case u.Volume == "pvc-1":
		return holonv1.VolumeUndeleted{}, fmt.Errorf("%w: default/data is bound to this volume already", holonv1.ErrStays)
	case u.Claim == "data":
		return holonv1.VolumeUndeleted{Volume: "pvc-new", Replaced: "n1/pvc-1"}, nil
	}
	return holonv1.VolumeUndeleted{Volume: "pvc-new", Created: true}, nil
}
