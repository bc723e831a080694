package volume

import (
	"cmp"
	"context"
	"fmt"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/kube/route"
	"holon/node/internal/shell/peers"
)

type movedAnswer struct {
	holonv1.NodeMoved
	peers.Refusal
}

func (s *Service) movedCall() peers.Call[holonv1.NodeMove, movedAnswer] {
	return peers.Call[holonv1.NodeMove, movedAnswer]{Protocol: "/holon/moved/1", Here: s.acceptOwnMove, Timeout: volumesTimeout}
}

// movedRoute serves `holon node moved`, for any member.
func (s *Service) movedRoute() route.Row {
	serve := func(c *route.Call, r holonv1.NodeMove) (holonv1.NodeMoved, error) {
		node := cmp.Or(r.Node, s.cfg.Node)
		if !s.cfg.Peers.Knows(node) {
			return holonv1.NodeMoved{}, fmt.Errorf("%w: there is no member named %s", holonv1.ErrStays, node)
		}
		a, err := s.movedCall().Ask(c.Context(), s.cfg.Peers, node, r)
		return a.NodeMoved, err
	}
	return route.Row{Method: "POST", Path: holonv1.MovedPath, Serve: route.JSON(serve), Errors: func(_ *route.Call, err error) error { return route.OfVolume(err, "") }}
}

func (s *Service) acceptOwnMove(ctx context.Context, r holonv1.NodeMove) (a movedAnswer, err error) {
	ack, err := s.cfg.Ask(ctx, core.AcceptMove{DryRun: r.DryRun})
	if err != nil {
		a.Refusal, err = peers.Refuse(err)
		return a, err
	}
	a.Node, a.Voters = s.cfg.Node, ack.Moved.Voters
	for _, key := range ack.Moved.Claims {
		_, namespace, name := key.Split()
		a.Claims = append(a.Claims, namespace+"/"+name)
	}
	return a, nil
}
