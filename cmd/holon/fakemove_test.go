package main

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// fakeMove is the move of default/data, which goes one phase further with each look. One to n3 fails.
type fakeMove struct {
	mu   sync.Mutex
	move holonv1.VolumeMove
}

// node is where the data is.
func (m *fakeMove) node() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.move.Phase == "Done" {
		return m.move.To
	}
	return "n1"
}

// MoveVolume needs a claim that the script has made.
func (f *fakeNode) MoveVolume(_ context.Context, namespace, claim string, r holonv1.VolumeMoveRequest) (holonv1.VolumeMove, error) {
	move := holonv1.VolumeMove{Claims: []string{namespace + "/" + claim}, From: f.moving.node(), To: cmp.Or(r.To, "n2"), Phase: "Copying", Pass: 1}
	if _, ok := f.cache.Get(cache.Key{Resource: state.Claims, Namespace: namespace, Name: claim}); !ok {
		return move, holonv1.ErrNotFound
	}
	if move.From == move.To {
		return move, fmt.Errorf("%w: the data is on %s already", holonv1.ErrStays, move.To)
	}
	f.moving.mu.Lock()
	defer f.moving.mu.Unlock()
	if !r.DryRun {
		f.moving.move = move
	}
	return move, nil
}

func (f *fakeNode) VolumeMove(context.Context, string, string, string, bool) (holonv1.VolumeMove, error) {
	f.moving.mu.Lock()
	defer f.moving.mu.Unlock()
	move := &f.moving.move
	move.Phase = map[string]string{"Copying": "Stopping", "Stopping": "Finishing", "Finishing": "Done"}[move.Phase]
	if move.To == "n3" {
		move.Phase, move.Message = "Failed", "the disk is full"
	}
	return *move, nil
}
