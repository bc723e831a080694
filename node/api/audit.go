package api

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/audit"
	"holon/node/internal/kube/route"
)

// Auditor is a Backend that records who changed what.
type Auditor interface {
	// Audit must not block. It fills in the time and the node.
	Audit(holonv1.AuditEntry)
}

// audited is a request as far as it has come.
type audited struct {
	audit.Trail
	about        *intent     // nil: it was not let in
	bearer, user access.User // who has shown a credential, and as whom he acts
}

// noteWrite adds a write to the trail of its request. Renewals of locks are left out: there is one every few seconds.
func (s *Server) noteWrite(ctx context.Context, m *holonv1.Mutation) {
	switch {
	case m.Old == nil || m.New == nil:
		audit.Wrote(ctx)
	case !s.mayBeLock(m.Key):
		audit.Wrote(ctx, audit.Fields(m.Old, m.New)...)
	}
}

// worthRecording picks refusals, sessions, and writes that changed something. It leaves out what programs report all the time.
func (a *audited) worthRecording(r *http.Request, code int, wrote bool) bool {
	if code == http.StatusUnauthorized || code == http.StatusForbidden {
		return true
	}
	if a.about == nil || slices.Contains([]int{http.StatusNotFound, http.StatusConflict, http.StatusTooManyRequests}, code) || r.URL.Query().Has("dryRun") {
		return false
	}
	t := a.about.target
	switch {
	case a.about.right.Verb == "get" || a.about.right.Verb == "list" || a.about.right.Verb == "watch":
		return strings.HasPrefix(r.URL.Path, holonv1.RestoreFilesPath) // which reads a claim's data
	case t == nil:
		return route.Segments(r.URL.Path) != nil
	case t.kind.Question || t.kind.Key() == state.Events || t.sub == "status":
		return false
	}
	_, acts := actions[t.sub]
	return wrote || acts || code >= http.StatusBadRequest || r.Method == http.MethodDelete
}

// record is called when the answer begins, so a session is there while it lasts. Only the code of a refusal is kept: its words may quote the object.
func (s *Server) record(r *http.Request, a *audited, code int) {
	auditor, ok := s.config.Backend.(Auditor)
	wrote, name, changed, notes := a.Read()
	if !ok || !a.worthRecording(r, code, wrote) {
		return
	}
	agent, _, _ := strings.Cut(r.UserAgent(), " ")
	e := holonv1.AuditEntry{
		User: audit.Clean(cmp.Or(a.user.Name, a.bearer.Name)), Agent: audit.Clean(agent), Code: code, Changed: changed, Notes: notes,
		Verb: audit.Clean(strings.ToLower(r.Method)), Resource: audit.Clean(r.URL.Path),
	}
	if a.user.Name != "" && a.user.Name != a.bearer.Name {
		e.By = audit.Clean(a.bearer.Name)
	}
	e.Source, _, _ = net.SplitHostPort(r.RemoteAddr) // a socket has none
	if a.about != nil && a.about.right.Resource != "" {
		right := a.about.right
		if segments := route.Segments(r.URL.Path); a.about.target == nil && segments != nil {
			right = route.RightTo(r.Method, segments) // what was asked for, and not the right that it took
		}
		e.Verb, e.Resource, e.Subresource = right.Verb, audit.Clean(strings.TrimSuffix(right.Resource+"."+right.Group, ".")), audit.Clean(right.Subresource)
		e.Namespace, e.Name = audit.Clean(right.Namespace), audit.Clean(cmp.Or(right.Name, name))
	}
	auditor.Audit(e)
}
