// Package route is how a feature offers HTTP routes without knowing the API server. The feature lists a Row for each, with a
// typed function that JSON or Progress has made into a Handler. The server lets the user in, checks the Row's right, and serves it.
//
// The server's Kubernetes routes read bodies and word errors with the same functions.
package route

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/api/view"
)

// A Row is one of holon's own routes.
type Row struct {
	Method string
	Path   string // a pattern of http.ServeMux that begins with holonv1.Path
	// Right is what a user needs, given the segments of the path behind holonv1.Path. nil: see RightTo.
	Right func(segments []string) rbac.Request
	// Lasts tells the requests that may take as long as their client wants. nil: each must be answered within a minute.
	Lasts func(*http.Request) bool
	Serve Handler
	// Errors turns an error of Serve into a Kubernetes status, unless it is one already. nil: ErrorFor, about the route's resource.
	Errors func(c *Call, err error) error

	// The rest is for handlers that JSON or Progress has made.
	Code       int                       // of a success; 0: 200
	MayBeEmpty bool                      // the request may come without a body
	Unreadable func(*Call, error) string // words the refusal of a body that is not the request; nil: with the decoder's error
}

// A Handler answers a call, or returns an error before it has written anything.
type Handler func(*Call) error

// Always is a Row.Lasts.
func Always(*http.Request) bool { return true }

// Watched is the Row.Lasts of a route that streams with ?watch=1.
func Watched(r *http.Request) bool { return IsTrue(r, "watch") }

// RightTo is what RBAC calls a request below holonv1.Path. The method is the verb, the first segment the resource, and the
// rest the name. Only a path of the form RESOURCE/ANY/NAMESPACE/NAME can be granted within a namespace.
func RightTo(method string, segments []string) rbac.Request {
	right := rbac.Request{Verb: rbac.VerbOf(method), Group: kinds.HolonGroup, Resource: segments[0], Name: strings.Join(segments[1:], "/")}
	if len(segments) == 4 {
		if right.Name = segments[3]; segments[2] != holonv1.NoNamespace {
			right.Namespace = segments[2]
		}
	}
	return right
}

// Segments splits what a path has behind holonv1.Path; nil if that is nothing.
func Segments(path string) []string {
	if rest, ok := strings.CutPrefix(path, holonv1.Path+"/"); ok && rest != "" {
		return strings.Split(rest, "/")
	}
	return nil
}

// Pattern is the row as http.ServeMux takes it.
func (row *Row) Pattern() string { return row.Method + " " + row.Path }

// Answer serves a request that has been let in. If it returns an error, that is the answer, and the caller writes it.
func (row *Row) Answer(s *Server, w http.ResponseWriter, r *http.Request) error {
	c := &Call{Request: r, Writer: w, Server: s, row: row}
	switch err := row.Serve(c); {
	case err == nil, errors.As(err, new(apierrors.APIStatus)):
		return err
	case row.Errors != nil:
		return row.Errors(c, err)
	default:
		return ErrorFor(err, Resource(Segments(row.Path)[0]), "")
	}
}

// Server is what the API server lends to handlers.
type Server struct {
	Cache       *cache.Cache
	Access      *access.Access
	Log         *slog.Logger
	ClusterTime func() (time.Time, bool)
	// NamespaceTakes fails unless objects can be created in a namespace.
	NamespaceTakes func(ctx context.Context, name string) error
	// AdmitFiles asks webhooks and policies about an export, an import or a restore of a claim's files.
	AdmitFiles func(c *Call, namespace, claim, action string) error
	// Warn adds a Warning header to an answer.
	Warn func(w http.ResponseWriter, text string)
}

// Allows fails unless the user of a request has a right.
func (s *Server) Allows(ctx context.Context, right rbac.Request) error {
	return s.Access.Allows(access.UserOf(ctx), right)
}

// A Call is one request to a Row.
type Call struct {
	*http.Request
	Writer http.ResponseWriter
	Server *Server
	row    *Row
}

// Namespace is the path's {namespace}.
func (c *Call) Namespace() string { return c.PathValue("namespace") }

// Name is the path's {name}.
func (c *Call) Name() string { return c.PathValue("name") }

// AdmitFiles is Server.AdmitFiles for the claim in the path.
func (c *Call) AdmitFiles(action string) error {
	return c.Server.AdmitFiles(c, c.Namespace(), c.Name(), action)
}

// Query is a parameter of the URL.
func (c *Call) Query(name string) string { return c.URL.Query().Get(name) }

// Flag is a boolean parameter of the URL.
func (c *Call) Flag(name string) bool { return IsTrue(c.Request, name) }

// MaySee tells what the user may see of a view, as of each question.
func (c *Call) MaySee(right view.Right) bool {
	resource, group, _ := strings.Cut(right.Resource, ".")
	return c.Server.Allows(c.Context(), rbac.Request{Verb: right.Verb, Group: group, Resource: resource, Namespace: right.Namespace}) == nil
}
