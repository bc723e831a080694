package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

const protocol = "/holon/volumes/1"

// Config is what a Service needs of its node.
type Config struct {
	Node  string
	Log   *slog.Logger
	Store runtime.VolumeStore
	Peers *peers.Peers
	Cache *cache.Cache
	View  func() *core.View
	Ask   func(context.Context, core.Op) (core.Ack, error)
}

// Service implements api.VolumeKeeper.
type Service struct{ cfg Config }

// New returns a Service that answers other nodes.
func New(cfg Config) *Service {
	s := &Service{cfg}
	peers.Answer(cfg.Peers, protocol, s.answerVolumes)
	return s
}

// volumesTimeout is how long the nodes may take to look at their volumes' files.
const volumesTimeout = 5 * time.Second

// volumeQuestion asks a node for its volumes, to remove one that is unused, or to undelete or promote one.
type volumeQuestion struct {
	Remove   string      `json:"remove,omitempty"`
	Undelete *undeletion `json:"undelete,omitempty"`
	Promote  *promotion  `json:"promote,omitempty"`
}

// volumeAnswer carries a refusal in words: a stream tells only that there is none.
type volumeAnswer struct {
	Volumes []api.VolumeInfo `json:"volumes,omitempty"`
	Absent  bool             `json:"absent,omitempty"`
	Stays   string           `json:"stays,omitempty"`
	Behind  string           `json:"behind,omitempty"` // the two nodes know different claims; ask again

	Undeleted *api.VolumeUndeleted `json:"undeleted,omitempty"`
	Promoted  *api.VolumePromotion `json:"promoted,omitempty"`
}

// Volumes lists what all nodes keep beyond pods, and what those have that did not answer,
// as far as claims tell.
func (s *Service) Volumes(ctx context.Context) (api.VolumeList, error) {
	others, cancel := context.WithTimeout(ctx, volumesTimeout)
	defer cancel()
	theirs, missing := peers.Gather(s.cfg.Peers, func(m core.MemberView) ([]api.VolumeInfo, error) {
		a, err := peers.Ask[volumeAnswer](others, s.cfg.Peers, m.Peer, protocol, volumeQuestion{})
		return a.Volumes, err
	})
	list := api.VolumeList{Items: slices.Concat(theirs...), Missing: missing}
	ack, err := s.cfg.Ask(ctx, core.ListVolumes{})
	if err != nil {
		return list, object.APIError(err)
	}
	for _, v := range ack.Volumes {
		switch away := v.Node != s.cfg.Node; {
		case !away:
			list.Items = append(list.Items, s.sized(ctx, v))
		case v.State == core.VolumeLost || slices.Contains(list.Missing, v.Node):
			list.Items = append(list.Items, volumeInfo(v))
		}
	}
	addReplicated(&list, s.cfg.View())
	slices.SortFunc(list.Items, func(a, b api.VolumeInfo) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Claim, b.Claim), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Volume, b.Volume))
	})
	return list, nil
}

func volumeInfo(v core.KeptVolume) api.VolumeInfo {
	_, namespace, claim := v.Claim.Split()
	info := api.VolumeInfo{
		Node: v.Node, Volume: v.Name, State: v.State, Namespace: namespace, Claim: claim, Bytes: -1, InUse: v.InUse,
		KeepSeconds: int64(v.Keep / time.Second),
	}
	if d := v.Deleted; d != nil {
		info.Deleted = &api.DeletedVolume{SecondsLeft: int64(d.Left / time.Second), WasBound: d.Bound, ClaimUIDs: d.UIDs}
	}
	return info
}

// sized is a volume of this node, with the size of its files.
func (s *Service) sized(ctx context.Context, v core.KeptVolume) api.VolumeInfo {
	info := volumeInfo(v)
	if v.State == core.VolumeGone {
		return info
	}
	info.Path = s.cfg.Store.Path(v.Name)
	bytes, err := s.cfg.Store.Size(ctx, v.Name)
	if err != nil {
		s.cfg.Log.Warn("cannot measure a volume", "volume", v.Name, "error", err)
		return info
	}
	info.Bytes = bytes
	return info
}

// answerVolumes is what this node says to another one.
func (s *Service) answerVolumes(ctx context.Context, q volumeQuestion) (a volumeAnswer, err error) {
	if q.Undelete != nil {
		return s.undeleteOwn(ctx, q.Undelete)
	}
	if q.Promote != nil {
		return s.promoteOwn(ctx, q.Promote)
	}
	if q.Remove != "" {
		err := s.removeOwn(ctx, q.Remove)
		switch {
		case errors.Is(err, api.ErrStays):
			return volumeAnswer{Stays: strings.TrimPrefix(err.Error(), api.ErrStays.Error()+": ")}, nil
		case errors.Is(err, api.ErrNotFound):
			return volumeAnswer{Absent: true}, nil
		}
		return volumeAnswer{}, err
	}
	ack, err := s.cfg.Ask(ctx, core.ListVolumes{})
	for _, v := range ack.Volumes {
		if v.Node == s.cfg.Node {
			a.Volumes = append(a.Volumes, s.sized(ctx, v))
		}
	}
	return a, err
}

func (s *Service) removeOwn(ctx context.Context, volume string) error {
	_, err := s.cfg.Ask(ctx, core.RemoveVolume{Name: volume})
	return object.EvictionError(err)
}

// RemoveVolume removes an unused volume of a node.
func (s *Service) RemoveVolume(ctx context.Context, node, volume string) error {
	s.cfg.Log.Info("removal of a volume requested", "node", node, "volume", volume)
	if node == s.cfg.Node {
		return s.removeOwn(ctx, volume)
	}
	peer := s.cfg.Peers.PeerOf(node)
	if peer == "" {
		return fmt.Errorf("%w: there is no member named %s", api.ErrNotFound, node)
	}
	ctx, cancel := context.WithTimeout(ctx, volumesTimeout)
	defer cancel()
	a, err := peers.Ask[volumeAnswer](ctx, s.cfg.Peers, peer, protocol, volumeQuestion{Remove: volume})
	switch {
	case err != nil:
		return fmt.Errorf("%w: %s: %v", api.ErrUnreachable, node, err)
	case a.Absent:
		return fmt.Errorf("%w: %s has no volume %s", api.ErrNotFound, node, volume)
	case a.Stays != "":
		return fmt.Errorf("%w: %s", api.ErrStays, a.Stays)
	}
	return nil
}

// AbandonVolume gives the data of a claim up.
func (s *Service) AbandonVolume(ctx context.Context, namespace, name string, force bool) error {
	_, err := s.cfg.Ask(ctx, core.AbandonVolume{Claim: state.MakeKey(state.Claims, namespace, name), Force: force})
	return object.EvictionError(err)
}
