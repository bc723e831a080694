package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
)

// ReplicaHosts implements api.ReplicaHost.
func (s *Service) ReplicaHosts() holonv1.ReplicaHosts {
	view := s.cfg.View()
	h := holonv1.ReplicaHosts{TooOld: view.BeforeReplicas}
	for _, m := range view.Members {
		if m.State == "left" {
			continue
		}
		switch h.Members++; {
		case m.Status != nil && m.Status.Witness:
		case m.Status != nil && m.Status.Disks.Reason != "":
			h.Unable = append(h.Unable, m.Name+": "+m.Status.Disks.Reason)
		default:
			h.Able++
		}
	}
	return h
}

// addReplicated completes a list with what the view knows of replicated volumes, and with the copies on nodes that have not answered.
func addReplicated(list *holonv1.VolumeList, view *core.View) {
	for i := range view.Replicated {
		r := object.Replicated(&view.Replicated[i])
		list.Replicated = append(list.Replicated, r)
		for _, image := range r.Images[1:] {
			if !slices.ContainsFunc(list.Items, func(v holonv1.VolumeInfo) bool { return v.Node == image.Node && v.Volume == r.Volume }) {
				list.Items = append(list.Items, holonv1.VolumeInfo{Node: image.Node, Volume: r.Volume, State: core.VolumeCopy, Namespace: r.Namespace, Claim: r.Claim, Bytes: -1})
			}
		}
	}
	terms := map[string]uint64{}
	for i := range list.Items {
		v := &list.Items[i]
		if image := imageOn(view, v.Node, v.Volume); image != nil {
			v.Incomplete, terms[v.Volume] = !image.Usable, max(terms[v.Volume], image.Term)
			if image.Written != 0 {
				v.Written = time.Unix(image.Written, 0).UTC()
			}
		}
	}
	// A primary that was down while another node took over, and while the claim was deleted, believes that it had the data to the end.
	for _, v := range list.Items {
		if image := imageOn(view, v.Node, v.Volume); v.Deleted != nil && image != nil && image.Term < terms[v.Volume] {
			v.Deleted.WasBound = false
		}
	}
}

// imageOn is what a node has last said of its image of a volume; nil if nothing.
func imageOn(view *core.View, node, volume string) *state.Image {
	for _, m := range view.Members {
		if m.Name == node && m.State != "left" {
			return m.Status.Image(volume)
		}
	}
	return nil
}

// promotion asks a node to become the primary of a claim's volume.
type promotion struct {
	Claim  state.Key `json:"claim"`
	Force  bool      `json:"force,omitempty"`
	DryRun bool      `json:"dryRun,omitempty"`
}

// PromoteVolume implements api.VolumePromoter.
func (s *Service) PromoteVolume(ctx context.Context, namespace, name string, r holonv1.VolumePromotionRequest) (holonv1.VolumePromotion, error) {
	if _, ok := s.cfg.Cache.Get(cache.Key{Resource: state.Claims, Namespace: namespace, Name: name}); !ok {
		return holonv1.VolumePromotion{}, holonv1.ErrNotFound
	}
	view, key := s.cfg.View(), state.MakeKey(state.Claims, namespace, name)
	at := slices.IndexFunc(view.Replicated, func(v core.ReplicatedVolume) bool { return v.Claim == key })
	if at < 0 {
		return holonv1.VolumePromotion{}, fmt.Errorf("%w: %s/%s has no replicated volume, so there is no copy to promote", holonv1.ErrStays, namespace, name)
	}
	v := &view.Replicated[at]
	node := cmp.Or(r.Node, bestCopy(view, v))
	if node == "" {
		return holonv1.VolumePromotion{}, fmt.Errorf("%w: no node in reach has a complete copy of %s/%s; see 'holon volume ls'", holonv1.ErrStays, namespace, name)
	}
	if !r.DryRun {
		s.cfg.Log.Info("promotion of a volume requested", "claim", key, "node", node, "force", r.Force)
	}
	if !s.cfg.Peers.Knows(node) {
		return holonv1.VolumePromotion{}, fmt.Errorf("%w: there is no member named %s", holonv1.ErrStays, node)
	}
	call := s.call()
	call.Silent = lookUp("which node is the primary")
	switch a, err := call.Ask(ctx, s.cfg.Peers, node, volumeQuestion{Promote: &promotion{key, r.Force, r.DryRun}}); {
	case err != nil:
		return holonv1.VolumePromotion{}, err
	case a.Promoted != nil:
		p := *a.Promoted
		p.Claim, p.Volume, p.From, p.Node = namespace+"/"+name, v.Name, v.Images[0].Node, node
		return p, nil
	default: // an earlier version takes the question for one about its volumes
		return holonv1.VolumePromotion{}, fmt.Errorf("%w: the version of holon on %s has no replicated volumes", holonv1.ErrStays, node)
	}
}

// bestCopy is the node in reach whose image loses least; empty if none is complete. The primary's own has all that was
// acknowledged in its term, and says no position while it leads.
func bestCopy(view *core.View, v *core.ReplicatedVolume) (node string) {
	var most []uint64
	for i, image := range v.Images {
		own := imageOn(view, image.Node, v.Name)
		inReach := slices.ContainsFunc(view.Members, func(m core.MemberView) bool { return m.Name == image.Node && m.InReach() })
		if own == nil || !own.Usable || !inReach {
			continue
		}
		rank := []uint64{own.Term, count(i == 0 && own.Primary), count(image.TakesOver), own.Position, uint64(max(own.Written, 0))}
		if slices.Compare(rank, most) > 0 {
			node, most = image.Node, rank
		}
	}
	return node
}

func count(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

func (s *Service) promoteOwn(ctx context.Context, q *promotion) (volumeAnswer, error) {
	ack, err := s.cfg.Ask(ctx, core.PromoteVolume{Claim: q.Claim, Force: q.Force, DryRun: q.DryRun})
	for _, refusal := range []error{core.ErrStays, core.ErrInvalid} {
		if errors.Is(err, refusal) {
			return volumeAnswer{Refusal: peers.Stays(strings.TrimPrefix(err.Error(), refusal.Error()+": "))}, nil
		}
	}
	if errors.Is(err, core.ErrNotFound) {
		return volumeAnswer{Refusal: peers.Stays(s.cfg.Node + " does not know the claim")}, nil
	} else if err != nil {
		return volumeAnswer{}, err
	}
	p := &holonv1.VolumePromotion{Safe: ack.Promotion.Safe, Why: ack.Promotion.Why, Written: ack.Promotion.Written.UTC()}
	for _, key := range ack.Promotion.With {
		_, namespace, name := key.Split()
		p.With = append(p.With, namespace+"/"+name)
	}
	return volumeAnswer{Promoted: p}, nil
}
