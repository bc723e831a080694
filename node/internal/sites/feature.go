package sites

import (
	"context"
	"net"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/api/view"
	"holon/node/internal/kube/route"
	"holon/node/internal/shell/feature"
	"holon/node/internal/sites/hub"
	"holon/node/internal/sites/link"
	"holon/node/internal/sites/uplink"
)

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Listen   func(port string) (net.Listener, error)
	Expose   func(port uint16)
	Dial     link.Dialer
	Open     func(cache.Object) (cache.Object, error)
	Problems func() []view.Problem
	Verdicts func(context.Context) []holonv1.App
	Troubles func(source string, list []state.Trouble)
}

// Parts make a cluster a hub, a site, or both.
type Parts struct {
	feature.Feature
	Hub *hub.Hub
}

// Build makes the parts.
func Build(n *feature.Node, needs Needs) *Parts {
	h := hub.New(n, hub.Config{
		Listen: needs.Listen, Expose: needs.Expose, Open: needs.Open, Troubles: func(list []state.Trouble) { needs.Troubles("hub", list) },
	})
	u := uplink.New(n, uplink.Config{
		Dial: needs.Dial, Open: needs.Open, Problems: needs.Problems, Verdicts: needs.Verdicts,
		Troubles: func(list []state.Trouble) { needs.Troubles("uplink", list) },
	})
	fleet := func(*route.Call, route.None) (*state.Fleet, error) { return h.Fleet() }
	return &Parts{Hub: h, Feature: feature.Feature{
		Routes: []route.Row{
			{Method: "GET", Path: holonv1.FleetPath, Right: right("list", "sites"), Serve: route.JSON(fleet)},
			{Method: "POST", Path: holonv1.FleetConfirmPath, Right: right("update", "sites"), Serve: action(h.Confirm)},
			{Method: "POST", Path: holonv1.UplinkCallPath, Right: right("update", "uplinks"), Lasts: route.Always, Serve: action(u.CallNow)},
		},
		Loops: []feature.Loop{h.Run, u.Run},
	}}
}

func right(verb, resource string) func([]string) rbac.Request {
	return func([]string) rbac.Request {
		return rbac.Request{Verb: verb, Group: kinds.HolonGroup, Resource: resource}
	}
}

func action(do func(context.Context) error) route.Handler {
	return route.JSON(func(c *route.Call, _ route.None) (route.None, error) { return route.None{}, do(c.Context()) })
}
