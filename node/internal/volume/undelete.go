package volume

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
)

const (
	undeleteTimeout = 15 * time.Second
	// The two nodes get agreeTries × agreePause to hear of each other's writes.
	agreeTries = 25
	agreePause = 200 * time.Millisecond
)

// undeletion asks the node that has a volume to bind a claim to it.
type undeletion struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	Volume    string `json:"volume"`
	UID       string `json:"uid,omitempty"` // of the claim, if the asking node has one
}

// UndeleteVolume implements api.VolumeUndeleter.
func (s *Service) UndeleteVolume(ctx context.Context, u holonv1.VolumeUndeletion) (holonv1.VolumeUndeleted, error) {
	s.cfg.Log.Info("undeletion of a volume requested", "node", u.Node, "volume", u.Volume, "namespace", u.Namespace, "claim", u.Claim)
	if err := object.CheckFinishedPods(s.cfg.Cache, u.Namespace, u.Claim); err != nil {
		return holonv1.VolumeUndeleted{}, err
	}
	if !s.cfg.Peers.Knows(u.Node) {
		return holonv1.VolumeUndeleted{}, holonv1.ErrNotFound
	}
	call := s.call()
	call.Timeout, call.Anyway, call.Silent = 0, true, lookUp("whether the volume was undeleted")
	ctx, cancel := context.WithTimeout(ctx, undeleteTimeout)
	defer cancel()
	key := cache.Key{Resource: state.Claims, Namespace: u.Namespace, Name: u.Claim}
	for try := 1; ; try++ {
		q := &undeletion{Namespace: u.Namespace, Claim: u.Claim, Volume: u.Volume}
		if claim, ok := s.cfg.Cache.Get(key); ok {
			q.UID = cache.MetaString(claim.Value(), "uid")
		}
		switch a, err := call.Ask(ctx, s.cfg.Peers, u.Node, volumeQuestion{Undelete: q}); {
		case err != nil:
			return holonv1.VolumeUndeleted{}, err
		case a.Undeleted != nil:
			s.awaitBinding(ctx, key, a.Undeleted.Volume)
			return *a.Undeleted, nil
		case a.Behind == "": // it has taken the question for one about its volumes
			return holonv1.VolumeUndeleted{}, fmt.Errorf("%w: the version of holon on %s cannot undelete; update it there first, see holon status", holonv1.ErrStays, u.Node)
		case try == agreeTries:
			return holonv1.VolumeUndeleted{}, fmt.Errorf("%w: %s; nothing was changed, try again", holonv1.ErrStays, a.Behind)
		}
		select {
		case <-ctx.Done():
			return holonv1.VolumeUndeleted{}, ctx.Err()
		case <-time.After(agreePause):
		}
	}
}

func (s *Service) undeleteOwn(ctx context.Context, q *undeletion) (a volumeAnswer, err error) {
	op := core.UndeleteVolume{Volume: q.Volume, Claim: state.MakeKey(state.Claims, q.Namespace, q.Claim)}
	if q.UID != "" {
		op.UID, err = crdt.ParseUID(q.UID)
	} else {
		op.NewUID, err = object.NewUID()
	}
	if err != nil {
		return a, err
	}
	ack, err := s.cfg.Ask(ctx, op)
	switch {
	case errors.Is(err, core.ErrNotFound):
		return volumeAnswer{Refusal: peers.Absent()}, nil
	case errors.Is(err, core.ErrBehind):
		return volumeAnswer{Behind: strings.TrimPrefix(err.Error(), core.ErrBehind.Error()+": ")}, nil
	case err != nil:
		return volumeAnswer{Refusal: peers.Stays(strings.TrimPrefix(err.Error(), core.ErrStays.Error()+": "))}, nil
	}
	a.Undeleted = &holonv1.VolumeUndeleted{Volume: ack.Undeleted.Volume, Created: q.UID == ""}
	if old := ack.Undeleted.Replaced; old.Node != "" {
		a.Undeleted.Replaced = old.Node + "/" + old.Volume
	}
	return a, nil
}

// awaitBinding lets this node hear of the binding before the client goes on. A StatefulSet that the client creates
// next would otherwise get a second claim.
func (s *Service) awaitBinding(ctx context.Context, key cache.Key, volume string) {
	for {
		changed := s.cfg.Cache.Changed()
		if claim, ok := s.cfg.Cache.Get(key); ok {
			if spec, _ := claim.Value()["spec"].(map[string]any); spec["volumeName"] == volume {
				return
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
