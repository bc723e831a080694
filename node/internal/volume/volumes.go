package volume

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/node/internal/volume/gauge"
	"holon/runtime"
)

const protocol = "/holon/volumes/1"

// Config is what a Service needs of its node.
type Config struct {
	Node   string
	Log    *slog.Logger
	Store  runtime.VolumeStore
	Peers  *peers.Peers
	Cache  *cache.Cache
	Gauges func() []gauge.Volume // nil: none are measured
	View   func() *core.View
	Ask    func(context.Context, core.Op) (core.Ack, error)
}

// Service implements api.VolumeKeeper.
type Service struct{ cfg Config }

// New returns a Service that answers other nodes.
func New(cfg Config) *Service {
	s := &Service{cfg}
	s.call().Serve(cfg.Peers)
	s.movedCall().Serve(cfg.Peers)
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

type volumeAnswer struct {
	Volumes []holonv1.VolumeInfo `json:"volumes,omitempty"`
	peers.Refusal
	Behind string `json:"behind,omitempty"` // the two nodes know different claims; ask again

	Undeleted *holonv1.VolumeUndeleted `json:"undeleted,omitempty"`
	Promoted  *holonv1.VolumePromotion `json:"promoted,omitempty"`
}

func (s *Service) call() peers.Call[volumeQuestion, volumeAnswer] {
	return peers.Call[volumeQuestion, volumeAnswer]{Protocol: protocol, Here: s.answerVolumes, Timeout: volumesTimeout}
}

// lookUp is the Call.Silent of a change that may have been made all the same.
func lookUp(what string) func(string, error) error {
	return func(node string, err error) error {
		return fmt.Errorf("%w; 'holon volume ls' shows %s", peers.Unreachable(node, err), what)
	}
}

// Volumes lists what all nodes keep beyond pods, and what those have that did not answer,
// as far as claims tell.
func (s *Service) Volumes(ctx context.Context) (holonv1.VolumeList, error) {
	theirs, missing := s.call().AskOthers(ctx, s.cfg.Peers, volumeQuestion{})
	list := holonv1.VolumeList{Missing: missing}
	for _, a := range theirs {
		list.Items = append(list.Items, a.Volumes...)
	}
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
	slices.SortFunc(list.Items, func(a, b holonv1.VolumeInfo) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Claim, b.Claim), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Volume, b.Volume))
	})
	return list, nil
}

func volumeInfo(v core.KeptVolume) holonv1.VolumeInfo {
	_, namespace, claim := v.Claim.Split()
	info := holonv1.VolumeInfo{
		Node: v.Node, Volume: v.Name, State: v.State, Namespace: namespace, Claim: claim, Bytes: -1, InUse: v.InUse,
		KeepSeconds: int64(v.Keep / time.Second),
	}
	if d := v.Deleted; d != nil {
		info.Deleted = &holonv1.DeletedVolume{SecondsLeft: int64(d.Left / time.Second), WasBound: d.Bound, ClaimUIDs: d.UIDs}
	}
	return info
}

// sized is a volume of this node, with the size of its files.
func (s *Service) sized(ctx context.Context, v core.KeptVolume) holonv1.VolumeInfo {
	info := volumeInfo(v)
	if v.State == core.VolumeGone {
		return info
	}
	info.Path = s.cfg.Store.Path(v.Name)
	if s.cfg.Gauges != nil && v.State == core.VolumeBound {
		all := s.cfg.Gauges()
		if at := slices.IndexFunc(all, func(g gauge.Volume) bool { return g.Name == v.Name }); at >= 0 {
			info.Flaw = all[at].Flaw.Kind
		}
	}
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
		_, err := s.cfg.Ask(ctx, core.RemoveVolume{Name: q.Remove})
		a.Refusal, err = peers.Refuse(err)
		return a, object.EvictionError(err)
	}
	ack, err := s.cfg.Ask(ctx, core.ListVolumes{})
	for _, v := range ack.Volumes {
		if v.Node == s.cfg.Node {
			a.Volumes = append(a.Volumes, s.sized(ctx, v))
		}
	}
	return a, err
}

// RemoveVolume removes an unused volume of a node.
func (s *Service) RemoveVolume(ctx context.Context, node, volume string) error {
	s.cfg.Log.Info("removal of a volume requested", "node", node, "volume", volume)
	if !s.cfg.Peers.Knows(node) {
		return fmt.Errorf("%w: there is no member named %s", holonv1.ErrNotFound, node)
	}
	call := s.call()
	call.Anyway = true
	a, err := call.Ask(ctx, s.cfg.Peers, node, volumeQuestion{Remove: volume})
	if a.Absent {
		return fmt.Errorf("%w: %s has no volume %s", err, node, volume)
	}
	return err
}

// AbandonVolume gives the data of a claim up.
func (s *Service) AbandonVolume(ctx context.Context, namespace, name string, force bool) error {
	_, err := s.cfg.Ask(ctx, core.AbandonVolume{Claim: state.MakeKey(state.Claims, namespace, name), Force: force})
	return object.EvictionError(err)
}
