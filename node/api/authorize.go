package api

import (
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// authorize says in Kubernetes' words that a user may not do what a request asks for, and
// who does it if he may: he himself, or whom he acts as.
func (s *Server) authorize(u access.User, h http.Header, i *intent) (access.User, error) {
	u, err := s.access.ActsAs(u, h)
	if err != nil {
		return access.User{}, err
	}
	if i.refused != nil {
		return u, nil // no right would help, and the refusal says so
	}
	return u, s.allows(u, i.right)
}

// sessions are the subresources of pods that act on them. A WebSocket can only be opened with GET,
// which must not make the right to read enough.
var sessions = []string{"attach", "exec", "portforward"}

// rightOf is what RBAC calls what a request is about; t is its target, if it has one.
func rightOf(r *http.Request, t *target) rbac.Request {
	if segments := route.Segments(r.URL.Path); segments != nil && t == nil {
		return route.RightTo(r.Method, segments)
	}
	method := r.Method
	if method == http.MethodHead { // of /healthz, say, which needs no more than GET does
		method = http.MethodGet
	}
	query := r.URL.Query()
	ask := rbac.RequestOf(method, r.URL.Path, route.SaysTrue(query["watch"]), query.Get("fieldSelector"))
	if ask.Verb == "get" && ask.Group == "" && ask.Resource == state.Pods && slices.Contains(sessions, ask.Subresource) {
		ask.Verb = "create"
	}
	return ask
}

// mayCreateByApply refuses an apply that would create an object, unless a POST could create it too.
// The request itself was only let in as a patch.
func (s *Server) mayCreateByApply(r *http.Request, t *target) error {
	if !t.kind.Can("create") {
		return apierrors.NewNotFound(t.kind.GroupResource(), t.name)
	}
	return s.access.Allows(access.UserOf(r.Context()),
		rbac.Request{Verb: "create", Group: t.kind.Group, Resource: t.kind.Plural, Namespace: t.namespace, Name: t.name})
}
