package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/view"
)

// fakeReplicas is what has been done to the replicated volumes that a script has put into the ConfigMap volumes.
type fakeReplicas struct {
	mu         sync.Mutex
	promoted   map[string]string // the node, by claim
	conversion holonv1.VolumeConversion
}

func (f *fakeNode) replicated() (all []view.Replicated) {
	o, _ := f.cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: "volumes"})
	data, _ := o.Value()["data"].(map[string]any)
	text, _ := data["replicated"].(string)
	_ = json.Unmarshal([]byte(text), &all) // most scripts have none
	f.replicas.mu.Lock()
	defer f.replicas.mu.Unlock()
	for i := range all {
		if r := &all[i]; f.replicas.promoted[r.Claim] != "" {
			r.Volume, r.Health, r.Why, r.Images = r.Volume+"0", "Degraded", "", []view.Replica{{Node: f.replicas.promoted[r.Claim], State: "Primary"}}
		} else if r.Claim == "data" {
			r.Images[0].Node = f.moving.node()
		}
	}
	return all
}

// PromoteVolume knows db and wal, which one pod has and which need force, and files, whose pod also has a local volume.
func (f *fakeNode) PromoteVolume(_ context.Context, namespace, claim string, r holonv1.VolumePromotionRequest) (holonv1.VolumePromotion, error) {
	list := holonv1.VolumeList{Replicated: f.replicated()}
	v := list.ReplicatedOf(namespace + "/" + claim)
	if v == nil {
		return holonv1.VolumePromotion{}, fmt.Errorf("%w: %s/%s has no replicated volume", holonv1.ErrStays, namespace, claim)
	}
	p := holonv1.VolumePromotion{Claim: namespace + "/" + claim, Volume: v.Volume, From: v.Images[0].Node, Node: cmp.Or(r.Node, "n2"), Safe: claim == "files"}
	p.With = map[string][]string{"db": {"default/wal"}, "wal": {"default/db"}, "files": {"default/data"}}[claim]
	if !p.Safe {
		p.Why = "without a third machine, nobody knows"
	}
	f.replicas.mu.Lock()
	defer f.replicas.mu.Unlock()
	if f.replicas.promoted == nil {
		f.replicas.promoted = map[string]string{}
	}
	if !r.DryRun {
		f.replicas.promoted[claim] = p.Node
	}
	return p, nil
}

// ConvertVolume converts default/data, which goes one phase further with each look. The way back fails.
func (f *fakeNode) ConvertVolume(_ context.Context, namespace, claim string, r holonv1.VolumeConversionRequest) (holonv1.VolumeConversion, error) {
	if claim != "data" {
		return holonv1.VolumeConversion{}, holonv1.ErrNotFound
	}
	f.replicas.mu.Lock()
	defer f.replicas.mu.Unlock()
	f.replicas.conversion = holonv1.VolumeConversion{Claim: namespace + "/" + claim, Node: "n1", Class: r.Class, Phase: "Copying", From: "pvc-1", TotalBytes: 2048}
	return f.replicas.conversion, nil
}

func (f *fakeNode) VolumeConversion(context.Context, string, string, string, bool) (holonv1.VolumeConversion, error) {
	f.replicas.mu.Lock()
	defer f.replicas.mu.Unlock()
	c := &f.replicas.conversion
	if c.Phase = map[string]string{"Copying": "Stopping", "Stopping": "Binding", "Binding": "Done"}[c.Phase]; c.Class == "local" {
		c.Phase, c.Message = "Failed", "the disk is full"
	}
	return *c, nil
}
