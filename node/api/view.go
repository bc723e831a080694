package api

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"holon/node/api/access"
	"holon/node/api/rbac"
	"holon/node/api/view"
)

// StalenessHeader says, of an answer to a read, whose writes it may lack: the members
// that are out of reach and for how many seconds, as a list of RFC 9651, such as
// n3;s=12, n4;s=12. Without it everybody is in reach, and what was written elsewhere a
// moment ago is on its way.
const StalenessHeader = "Holon-Staleness"

// unheardMax bounds how many members are named; then how many more there are.
const unheardMax = 32

// Horizon is how far a node sees.
type Horizon interface {
	// ClusterTime is the time of day by the clocks of most members in reach; false: no
	// clock is known that was ever set.
	ClusterTime() (time.Time, bool)
	// Unheard lists the members that are out of reach, by name: what is read here may lack
	// what they have written since.
	Unheard() []Unheard
}

func staleness(unheard []Unheard) string {
	var list []string
	for _, u := range unheard[:min(len(unheard), unheardMax)] {
		list = append(list, fmt.Sprintf("%s;s=%d", u.Node, int(u.For.Seconds())))
	}
	if more := len(unheard) - len(list); more > 0 {
		list = append(list, fmt.Sprintf("more;n=%d", more))
	}
	return strings.Join(list, ", ")
}

// noteStaleness adds the header to the answer of a read.
func (s *Server) noteStaleness(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		return
	}
	if text := staleness(s.config.Backend.Unheard()); text != "" {
		w.Header().Set(StalenessHeader, text)
	}
}

// Unheard is a member that has been out of reach for some time.
type Unheard struct {
	Node string
	For  time.Duration
}

// Viewer has a node's whole view, see package view.
type Viewer interface {
	Feed() *view.Feed
	// ViewChanged is closed when the view or the status may have changed.
	ViewChanged() <-chan struct{}
	WhyAll() view.WhyList
	// Reach asks every member whom it reaches.
	Reach(ctx context.Context) view.ReachList
}

// serveView answers anybody with a credential, but only with what he could also read piece by piece.
func (s *Server) serveView(w http.ResponseWriter, r *http.Request) error {
	user := access.UserOf(r.Context())
	reader := s.config.Viewer.Feed().Reader(func(right view.Right) bool {
		resource, group, _ := strings.Cut(right.Resource, ".")
		return s.access.Allows(user, rbac.Request{Verb: right.Verb, Group: group, Resource: resource, Namespace: right.Namespace}) == nil
	})
	if !isTrue(r, "watch") {
		writeJSON(w, r, http.StatusOK, reader.Next(time.Now().UTC()))
		return nil
	}
	view.Stream(w, r, s.config.Viewer.ViewChanged, func() (any, bool) {
		frame := reader.Next(time.Now().UTC())
		return frame, len(frame.Sections) > 0
	})
	return nil
}

// watchStatus sends the status whenever more than the passing of time has changed it.
func (s *Server) watchStatus(w http.ResponseWriter, r *http.Request) {
	var last ClusterStatus
	view.Stream(w, r, s.config.Viewer.ViewChanged, func() (any, bool) {
		status, err := s.config.Backend.Status(r.Context())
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

func (s *Server) statusOfAll(w http.ResponseWriter, r *http.Request) error {
	writeJSON(w, r, http.StatusOK, s.config.Viewer.Reach(r.Context()))
	return nil
}

func (s *Server) whyAll(w http.ResponseWriter, r *http.Request) error {
	writeJSON(w, r, http.StatusOK, s.config.Viewer.WhyAll())
	return nil
}
