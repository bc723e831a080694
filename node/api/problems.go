package api

import (
	"net/http"
	"slices"
	"strings"

	"holon/node/api/access"
	"holon/node/api/rbac"
	"holon/node/api/view"
)

// rightsOf tells what the user of a request may see of a view, as of each call.
func (h viewHandlers) rightsOf(r *http.Request) func(view.Right) bool {
	user := access.UserOf(r.Context())
	return func(right view.Right) bool {
		resource, group, _ := strings.Cut(right.Resource, ".")
		return h.access.Allows(user, rbac.Request{Verb: right.Verb, Group: group, Resource: resource, Namespace: right.Namespace}) == nil
	}
}

// statusFor is the status with only those problems that the user of a request may see.
func (h viewHandlers) statusFor(r *http.Request) (ClusterStatus, error) {
	status, err := h.backend.Status(r.Context())
	status.Problems = view.Visible(status.Problems, h.rightsOf(r))
	return status, err
}

// serveProblems answers anybody with a credential, as serveView does.
func (h viewHandlers) serveProblems(w http.ResponseWriter, r *http.Request) error {
	status, err := h.statusFor(r)
	if err != nil {
		return ofBackend(err, holonResource("view"), "problems")
	}
	list := view.ProblemList{Node: status.Node, Items: status.Problems}
	if !isTrue(r, "watch") {
		writeJSON(w, r, http.StatusOK, list)
		return nil
	}
	view.Stream(w, r, h.viewer.ViewChanged, func() (any, bool) {
		status, err := h.statusFor(r)
		if err != nil || slices.Equal(status.Problems, list.Items) {
			return list, false
		}
		list.Items = status.Problems
		return list, true
	})
	return nil
}
