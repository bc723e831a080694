package api

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

const (
	// bookmarkEvery is how often a quiet watcher is told where it may resume.
	bookmarkEvery = 30 * time.Second
	// watchMax ends a watch that names no timeout of its own; clients resume.
	watchMax = time.Hour
	// frameTimeout is how long one write to a client may take.
	frameTimeout = 30 * time.Second
)

// watchOptions are the query parameters of a watch.
type watchOptions struct {
	from      uint64
	timeout   time.Duration
	bookmarks bool
	// initial: the present state comes first, and then a bookmark that says so.
	initial bool
	// bare: the present state is not wanted, also if no version is named.
	bare bool
}

func watchOptionsOf(r *http.Request) (watchOptions, error) {
	query := r.URL.Query()
	o := watchOptions{timeout: watchMax, bookmarks: route.IsTrue(r, "allowWatchBookmarks")}
	var errs field.ErrorList
	match := query.Get("resourceVersionMatch")
	_, said := query["sendInitialEvents"]
	o.initial = route.IsTrue(r, "sendInitialEvents")
	o.bare = said && !o.initial
	switch {
	case !said && match != "":
		errs = append(errs, field.Forbidden(field.NewPath("resourceVersionMatch"),
			"resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided"))
	case said && match != string(metav1.ResourceVersionMatchNotOlderThan):
		errs = append(errs, field.Forbidden(field.NewPath("resourceVersionMatch"),
			"sendInitialEvents requires setting resourceVersionMatch to NotOlderThan"))
	}
	if text := query.Get("timeoutSeconds"); text != "" {
		seconds, err := strconv.ParseInt(text, 10, 32)
		if err != nil || seconds < 0 {
			errs = append(errs, field.Invalid(field.NewPath("timeoutSeconds"), text, "must be a number of seconds"))
		} else if seconds > 0 {
			o.timeout = min(time.Duration(seconds)*time.Second, watchMax)
		}
	}
	if len(errs) > 0 {
		return o, apierrors.NewInvalid(metav1.SchemeGroupVersion.WithKind("ListOptions").GroupKind(), "", errs)
	}
	var err error
	o.from, err = parseRV(query.Get("resourceVersion"))
	if o.initial {
		o.from = 0 // the present state is as new as any that this node can show
	}
	return o, err
}

func (s *Server) watch(w http.ResponseWriter, r *http.Request, t *target) error {
	opts, err := watchOptionsOf(r)
	if err != nil {
		return err
	}
	sel, err := selectorOf(r, t)
	if err != nil {
		return err
	}
	f, err := negotiate(r, inProtobuf(t.kind.Make()))
	if err != nil {
		return err
	}
	if t.kind.Asked {
		s.events.askEvents(w, r)
		defer s.events.keepAskingEvents()()
	}
	if t.kind.Mirrored {
		if err := s.conflicts.mirrorConflicts(r.Context()); err != nil {
			return err
		}
		defer s.conflicts.keepConflicts(r.Context())()
	}
	watcher, gone := s.config.Cache.Watch(r.Context(), t.kind.Key(), t.namespace, opts.from)
	if gone == nil {
		defer watcher.Stop()
		if row := t.kind.Stored; row != nil && kinds.In(s.config.Cache.Now()).Look(row.Resource) != row {
			gone = cache.KindChanged(row.Resource) // after the request came in, too early for the cache to end the watch
		}
	}
	frames := &frameWriter{s: s, r: r, kind: t.kind, format: f, include: includeObject(r)}
	frames.serve(w, func() {
		// Clients take the HTTP status 410 for a passing failure and ask again for ever. Only the event makes them list again.
		if gone != nil {
			_ = frames.fail(expired(gone))
		} else {
			follow(watcher, sel, opts, frames)
		}
	})
	return nil
}

// withoutWatchPrefix rewrites the older form of a watch, /api/v1/watch/namespaces/NS/pods[/NAME], to the usual one.
func withoutWatchPrefix(r *http.Request, set *kinds.Registry) {
	gv, segments := splitPath(r.URL.Path)
	if r.Method != http.MethodGet || len(segments) < 2 || segments[0] != "watch" || set.Of(gv.Group, gv.Version, "watch") != nil {
		return
	}
	t := targetOf(set, gv, segments[1:])
	if t == nil || t.sub != "" {
		return
	}
	query, rest := r.URL.Query(), segments[1:]
	if query.Set("watch", "true"); t.name != "" {
		selector := fields.OneTermEqualSelector("metadata.name", t.name).String()
		query.Set("fieldSelector", strings.TrimSuffix(selector+","+query.Get("fieldSelector"), ","))
		rest = rest[:len(rest)-1]
	}
	root := strings.TrimSuffix(r.URL.Path, strings.Join(segments, "/"))
	r.URL.Path, r.URL.RawPath, r.URL.RawQuery = root+strings.Join(rest, "/"), "", query.Encode()
}

// follow sends changes until the client, the server or the time limit ends it.
func follow(watcher *cache.Watcher, sel *selector, opts watchOptions, frames *frameWriter) {
	if (opts.from != 0 || !opts.bare) && frames.start(sel, watcher.Start) != nil {
		return
	}
	if opts.initial && opts.bookmarks && frames.bookmark(watcher.From, true) != nil || frames.out.Flush() != nil {
		return
	}
	bookmark := time.NewTicker(bookmarkEvery)
	defer bookmark.Stop()
	end := time.NewTimer(opts.timeout)
	defer end.Stop()
	for {
		select {
		case change, open := <-watcher.C:
			if !open {
				if err := watcher.Err(); err != nil {
					_ = frames.send("ERROR", statusOf(expired(err)))
				}
				return
			}
			if frames.changes(sel, change, watcher.C) != nil || len(watcher.C) == 0 && frames.out.Flush() != nil {
				return
			}
		case <-bookmark.C:
			if rv, idle := watcher.Idle(); opts.bookmarks && idle && frames.bookmark(rv, false) != nil {
				return
			}
		case <-end.C:
			return
		case <-frames.r.Context().Done():
			return
		}
	}
}
