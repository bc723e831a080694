package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// target is the object or collection that a request is about.
type target struct {
	kind            *kinds.Kind
	namespace, name string
	sub             string
	path            string // behind /proxy: the program's own
	forms           *forms // for selectors, which look at custom objects as clients see them
}

func (t *target) key() cache.Key {
	return cache.Key{Resource: t.kind.Key(), Namespace: t.namespace, Name: t.name}
}

// intent is what a request is about. It is read once, and all go by it: who judges whether
// the user may, who bounds how long he is answered, and who answers.
type intent struct {
	kinds   *kinds.Registry // as they were when the request came in
	refused *refusal        // a kind that holon has not; nil: it is about none
	name    string          // what the path says behind that
	target  *target         // nil: no object or collection that is served
	verb    string          // on the target, but for its subresources
	right   rbac.Request
	lasts   bool // as long as the client wants
}

func intentOf(r *http.Request, set *kinds.Registry) *intent {
	gv, segments := splitPath(r.URL.Path)
	segments, path := cutProxied(segments, r.URL.Path)
	i := &intent{kinds: set, target: targetOf(set, gv, segments)}
	if i.target != nil {
		i.target.path = path
	}
	i.refused, i.name = refusalOf(gv, segments)
	if i.target != nil {
		i.verb = verbOf(r, i.target)
	}
	i.right, i.lasts = rightOf(r, i.target), lasts(r, i.target)
	return i
}

type intentKey struct{}

// withIntent is the context of a request for those who answer it.
func withIntent(ctx context.Context, i *intent) context.Context {
	return context.WithValue(ctx, intentKey{}, i)
}

func intentIn(ctx context.Context) *intent { return ctx.Value(intentKey{}).(*intent) }

// targetOf reads what stands in a path behind /api/v1 or /apis/GROUP/VERSION; nil: it means
// nothing here.
//
//	[namespaces/NS/]PLURAL[/NAME[/SUB]]
func targetOf(set *kinds.Registry, gv schema.GroupVersion, segments []string) *target {
	group, version := gv.Group, gv.Version
	t := &target{}
	inNamespace := false
	if len(segments) >= 3 && segments[0] == "namespaces" && set.Of(group, version, segments[2]) != nil {
		t.namespace, segments, inNamespace = segments[1], segments[2:], true
	}
	if len(segments) == 0 || len(segments) > 3 || slices.Contains(segments, "") {
		return nil
	}
	t.kind = set.Of(group, version, segments[0])
	if t.kind == nil || inNamespace != t.kind.Namespaced && (inNamespace || len(segments) > 1) {
		return nil
	}
	if len(segments) > 1 {
		t.name = segments[1]
	}
	if len(segments) > 2 {
		t.sub = segments[2]
	}
	return t
}

// cutProxied takes off what a program has behind /proxy; it begins with a slash or is empty.
func cutProxied(segments []string, path string) (rest []string, own string) {
	switch {
	case len(segments) >= 5 && segments[0] == "namespaces" && segments[4] == proxySub:
		rest = segments[:5]
	case len(segments) >= 3 && segments[0] == state.Nodes && segments[2] == proxySub:
		rest = segments[:3]
	default:
		return segments, ""
	}
	_, own, _ = strings.Cut(path, "/"+strings.Join(rest, "/"))
	return rest, own
}

// splitPath takes a path apart behind its group and version. Nothing is left of one of
// another form.
func splitPath(path string) (gv schema.GroupVersion, rest []string) {
	segments := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case len(segments) >= 2 && segments[0] == "api":
		return schema.GroupVersion{Version: segments[1]}, segments[2:]
	case len(segments) >= 3 && segments[0] == "apis":
		return schema.GroupVersion{Group: segments[1], Version: segments[2]}, segments[3:]
	}
	return gv, nil
}

// lasting are the subresources whose answers last as long as the client wants.
var lasting = []string{"exec", "attach", "portforward", "log", "data", proxySub}

// lasts reports whether a request may stay open as long as the client wants. For holon's own routes, see route.Row.Lasts.
func lasts(r *http.Request, t *target) bool {
	if t != nil {
		return route.IsTrue(r, "watch") || slices.Contains(lasting, t.sub) && t.kind.Key() != state.Nodes
	}
	return strings.HasPrefix(r.URL.Path, "/testnet/")
}

// serveObjects answers everything about objects.
func (s *Server) serveObjects(w http.ResponseWriter, r *http.Request) error {
	i := intentIn(r.Context())
	t, verb := i.target, i.verb
	switch {
	case i.refused != nil:
		return s.refuse(w, r, i.refused, i.name)
	case t == nil:
		return notServed()
	}
	s.awaitStart(r.Context())
	if t.forms = s.forms; t.kind.Deprecation != "" {
		warningsTo(w).say(t.kind.Deprecation)
	}
	if t.sub != "" {
		return s.serveSubresource(w, r, t)
	}
	if verb == "delete" && !t.kind.Can(verb) {
		return s.refuseDelete(w, r, t)
	}
	if verb == "" || !t.kind.Can(verb) {
		return notAllowed(t, cmp.Or(verb, r.Method), t.kind.Refuses[strings.TrimSuffix(verb, "collection")])
	}
	if t.kind.Asked {
		s.events.meetEvent(w, r, t, verb)
	}
	switch verb {
	case "get":
		return s.get(w, r, t)
	case "list":
		return s.list(w, r, t)
	case "watch":
		return s.watch(w, r, t)
	case "create":
		if t.kind.Question {
			return s.answerReview(w, r, t)
		}
		return s.create(w, r, t)
	case "update":
		return s.update(w, r, t)
	case "patch":
		return s.patch(w, r, t)
	case "delete":
		return s.delete(w, r, t)
	default:
		return s.deleteCollection(w, r, t)
	}
}

func verbOf(r *http.Request, t *target) string {
	one := t.name != ""
	switch {
	case r.Method == http.MethodGet && one:
		return "get"
	case r.Method == http.MethodGet && route.IsTrue(r, "watch"):
		return "watch"
	case r.Method == http.MethodGet:
		return "list"
	case r.Method == http.MethodPost && !one && (t.namespace != "" || !t.kind.Namespaced):
		return "create"
	case r.Method == http.MethodPut && one:
		return "update"
	case r.Method == http.MethodPatch && one:
		return "patch"
	case r.Method == http.MethodDelete && one:
		return "delete"
	case r.Method == http.MethodDelete && (t.namespace != "" || !t.kind.Namespaced):
		return "deletecollection"
	}
	return ""
}

func (s *Server) serveSubresource(w http.ResponseWriter, r *http.Request, t *target) error {
	switch has := t.kind.Subresource(t.sub) != nil; {
	case t.sub == "status" && (has || t.kind.Face != nil && t.kind.Stored != nil && t.kind.Stored.Status),
		has && (t.sub == "approval" || facets[t.kind.Key()+"/"+t.sub].take != nil):
		return s.servePart(w, r, t)
	case t.sub == "scale" && has:
		return s.scale(w, r, t)
	}
	if err := s.admitAction(w, r, t); err != nil {
		return err
	}
	switch t.kind.Key() + "/" + t.sub {
	case state.Pods + "/log":
		if r.Method != http.MethodGet {
			return notAllowed(t, r.Method, "")
		}
		return s.streams.logs(w, r, t)
	case state.Pods + "/exec", state.Pods + "/attach":
		if r.Method != http.MethodGet && r.Method != http.MethodPost {
			return notAllowed(t, r.Method, "")
		}
		return s.streams.exec(w, r, t)
	case state.Pods + "/portforward":
		if r.Method != http.MethodGet && r.Method != http.MethodPost {
			return notAllowed(t, r.Method, "")
		}
		return s.streams.portForward(w, r, t)
	case state.Pods + "/" + proxySub, state.Services + "/" + proxySub:
		return s.streams.proxyTo(w, r, t)
	case state.Nodes + "/" + proxySub:
		return s.proxyToNode(w, r, t)
	case state.Pods + "/eviction":
		return s.evict(w, r, t)
	case state.Snapshots + "/data":
		if r.Method != http.MethodGet {
			return notAllowed(t, r.Method, "")
		}
		return s.snapshots.snapshotData(w, r, t)
	case state.ServiceAccounts + "/token":
		return s.createAccountToken(w, r, t)
	}
	return notServed()
}
