package volume

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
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
func (s *Service) UndeleteVolume(ctx context.Context, u api.VolumeUndeletion) (api.VolumeUndeleted, error) {
	s.cfg.Log.Info("undeletion of a volume requested", "node", u.Node, "volume", u.Volume, "namespace", u.Namespace, "claim", u.Claim)
	if err := object.CheckFinishedPods(s.cfg.Cache, u.Namespace, u.Claim); err != nil {
		return api.VolumeUndeleted{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, undeleteTimeout)
	defer cancel()
	key := cache.Key{Resource: state.Claims, Namespace: u.Namespace, Name: u.Claim}
	for try := 1; ; try++ {
		q := &undeletion{Namespace: u.Namespace, Claim: u.Claim, Volume: u.Volume}
		if claim, ok := s.cfg.Cache.Get(key); ok {
			q.UID = cache.MetaString(claim.Value(), "uid")
		}
		switch a, err := s.askHolder(ctx, u.Node, q); {
		case err != nil:
			return api.VolumeUndeleted{}, err
		case a.Undeleted != nil:
			s.awaitBinding(ctx, key, a.Undeleted.Volume)
			return *a.Undeleted, nil
		case a.Absent:
			return api.VolumeUndeleted{}, api.ErrNotFound
		case a.Stays != "":
			return api.VolumeUndeleted{}, fmt.Errorf("%w: %s", api.ErrStays, a.Stays)
		case a.Behind == "": // it has taken the question for one about its volumes
			return api.VolumeUndeleted{}, fmt.Errorf("%w: the version of holon on %s cannot undelete; update it there first, see holon status", api.ErrStays, u.Node)
		case try == agreeTries:
			return api.VolumeUndeleted{}, fmt.Errorf("%w: %s; nothing was changed, try again", api.ErrStays, a.Behind)
		}
		select {
		case <-ctx.Done():
			return api.VolumeUndeleted{}, ctx.Err()
		case <-time.After(agreePause):
		}
	}
}

func (s *Service) askHolder(ctx context.Context, node string, q *undeletion) (volumeAnswer, error) {
	if node == s.cfg.Node {
		return s.undeleteOwn(ctx, q)
	}
	peer := s.cfg.Peers.PeerOf(node)
	if peer == "" {
		return volumeAnswer{Absent: true}, nil
	}
	a, err := peers.Ask[volumeAnswer](ctx, s.cfg.Peers, peer, protocol, volumeQuestion{Undelete: q})
	if err != nil {
		return a, fmt.Errorf("%w: %s: %v; 'holon volume ls' shows whether the volume was undeleted", api.ErrUnreachable, node, err)
	}
	return a, nil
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
		return volumeAnswer{Absent: true}, nil
	case errors.Is(err, core.ErrBehind):
		return volumeAnswer{Behind: strings.TrimPrefix(err.Error(), core.ErrBehind.Error()+": ")}, nil
	case err != nil:
		return volumeAnswer{Stays: strings.TrimPrefix(err.Error(), core.ErrStays.Error()+": ")}, nil
	}
	a.Undeleted = &api.VolumeUndeleted{Volume: ack.Undeleted.Volume, Created: q.UID == ""}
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
