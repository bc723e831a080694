package api

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"time"

	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/internal/kube/route"
)

// Viewer has a node's whole view, see package view.
type Viewer interface {
	Feed() *view.Feed
	// ViewChanged is closed when the view or the status may have changed.
	ViewChanged() <-chan struct{}
	WhyAll() view.WhyList
	// Reach asks every member whom it reaches.
	Reach(ctx context.Context) view.ReachList
}

// viewRoutes serve the cluster's status and the node's view. Without a viewer there is only the status.
func viewRoutes(b Members, viewer Viewer) []route.Row {
	h := viewHandlers{b, viewer}
	status := route.Row{Method: "GET", Path: holonv1.StatusPath, Serve: h.status, Lasts: route.Watched}
	surroundings := route.ForDeployers(holonv1.SurroundingsPath, route.Row{Method: "GET", Serve: route.JSON(h.surroundings)})
	if viewer == nil {
		return []route.Row{status, surroundings}
	}
	reach := func(c *route.Call, _ route.None) (view.ReachList, error) { return viewer.Reach(c.Context()), nil }
	why := func(*route.Call, route.None) (view.WhyList, error) { return viewer.WhyAll(), nil }
	return []route.Row{
		status, surroundings,
		{Method: "GET", Path: holonv1.ViewPath, Serve: h.view, Lasts: route.Watched},
		{Method: "GET", Path: holonv1.ProblemsPath, Serve: h.problems, Lasts: route.Watched},
		{Method: "GET", Path: holonv1.ReachPath, Serve: route.JSON(reach)},
		{Method: "GET", Path: holonv1.WhyPath, Serve: route.JSON(why)},
	}
}

type viewHandlers struct {
	backend Members
	viewer  Viewer
}

// statusFor is the status with only those problems that the user may see.
func (h viewHandlers) statusFor(c *route.Call) (holonv1.ClusterStatus, error) {
	status, err := h.backend.Status(c.Context())
	status.Problems = view.Visible(status.Problems, c.MaySee)
	return status, err
}

func (h viewHandlers) status(c *route.Call) error {
	if c.Flag("watch") && h.viewer != nil {
		h.watchStatus(c)
		return nil
	}
	status, err := h.statusFor(c)
	if err == nil {
		route.WriteJSON(c.Writer, c.Request, http.StatusOK, status)
	}
	return err
}

// watchStatus sends the status whenever more than the passing of time has changed it.
func (h viewHandlers) watchStatus(c *route.Call) {
	var last holonv1.ClusterStatus
	view.Stream(c.Writer, c.Request, h.viewer.ViewChanged, func() (any, bool) {
		status, err := h.statusFor(c)
		if err != nil {
			return nil, false
		}
		timeless := status
		timeless.Members = slices.Clone(status.Members)
		for i := range timeless.Members {
			timeless.Members[i].Since = ""
		}
		news := !reflect.DeepEqual(last, timeless)
		last = timeless
		return status, news
	})
}

// view answers anybody with a credential, but only with what they could also read piece by piece.
func (h viewHandlers) view(c *route.Call) error {
	reader := h.viewer.Feed().Reader(c.MaySee)
	if !c.Flag("watch") {
		route.WriteJSON(c.Writer, c.Request, http.StatusOK, reader.Next(time.Now().UTC()))
		return nil
	}
	view.Stream(c.Writer, c.Request, h.viewer.ViewChanged, func() (any, bool) {
		frame := reader.Next(time.Now().UTC())
		return frame, len(frame.Sections) > 0
	})
	return nil
}

// problems answers anybody with a credential, as view does.
func (h viewHandlers) problems(c *route.Call) error {
	status, err := h.statusFor(c)
	if err != nil {
		return route.ErrorFor(err, route.Resource("view"), "problems")
	}
	list := view.ProblemList{Node: status.Node, Items: status.Problems}
	if !c.Flag("watch") {
		route.WriteJSON(c.Writer, c.Request, http.StatusOK, list)
		return nil
	}
	view.Stream(c.Writer, c.Request, h.viewer.ViewChanged, func() (any, bool) {
		status, err := h.statusFor(c)
		if err != nil || slices.Equal(status.Problems, list.Items) {
			return list, false
		}
		list.Items = status.Problems
		return list, true
	})
	return nil
}
