package api

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"time"

	"holon/node/api/access"
	"holon/node/api/view"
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

// viewHandlers serve the cluster's status and the node's view.
type viewHandlers struct {
	backend Members
	viewer  Viewer // nil: only the status is served
	access  *access.Access
}

func (h viewHandlers) clusterStatus(w http.ResponseWriter, r *http.Request) error {
	if isTrue(r, "watch") && h.viewer != nil {
		h.watchStatus(w, r)
		return nil
	}
	status, err := h.statusFor(r)
	if err != nil {
		return ofBackend(err, holonResource("status"), "")
	}
	writeJSON(w, r, http.StatusOK, status)
	return nil
}

// serveView answers anybody with a credential, but only with what he could also read piece by piece.
func (h viewHandlers) serveView(w http.ResponseWriter, r *http.Request) error {
	reader := h.viewer.Feed().Reader(h.rightsOf(r))
	if !isTrue(r, "watch") {
		writeJSON(w, r, http.StatusOK, reader.Next(time.Now().UTC()))
		return nil
	}
	view.Stream(w, r, h.viewer.ViewChanged, func() (any, bool) {
		frame := reader.Next(time.Now().UTC())
		return frame, len(frame.Sections) > 0
	})
	return nil
}

// watchStatus sends the status whenever more than the passing of time has changed it.
func (h viewHandlers) watchStatus(w http.ResponseWriter, r *http.Request) {
	var last ClusterStatus
	view.Stream(w, r, h.viewer.ViewChanged, func() (any, bool) {
		status, err := h.statusFor(r)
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

func (h viewHandlers) statusOfAll(w http.ResponseWriter, r *http.Request) error {
	writeJSON(w, r, http.StatusOK, h.viewer.Reach(r.Context()))
	return nil
}

func (h viewHandlers) whyAll(w http.ResponseWriter, r *http.Request) error {
	writeJSON(w, r, http.StatusOK, h.viewer.WhyAll())
	return nil
}
