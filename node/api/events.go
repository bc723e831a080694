package api

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
)

const (
	// eventsTimeout is how long the nodes may take to hand in their Events.
	eventsTimeout = 3 * time.Second
	// eventsEvery is how often they are asked while somebody watches Events.
	eventsEvery = 2 * time.Second
)

// eventMirror brings the Events of all nodes into the cache when somebody looks,
// so that they are listed, selected and watched like everything else.
type eventMirror struct {
	backend  Reports
	cache    *cache.Cache
	log      *slog.Logger
	mu       sync.Mutex // one asks at a time
	watchers atomic.Int32
}

// askEvents refreshes the mirror and warns about nodes that did not answer.
func (m *eventMirror) askEvents(w http.ResponseWriter, r *http.Request) {
	missing, err := m.mirrorEvents(r.Context())
	warn := warningsTo(w)
	if err != nil {
		warn.add("Events could not be gathered: %v", err)
	}
	if len(missing) > 0 {
		warn.add("no answer from %s: Events of these nodes may be missing or old", strings.Join(missing, ", "))
	}
}

// meetEvent asks for Events that somebody is about to change and that this node does not know.
func (m *eventMirror) meetEvent(w http.ResponseWriter, r *http.Request, t *target, verb string) {
	_, known := m.cache.Get(t.key())
	if verb == "deletecollection" || !known && slices.Contains([]string{"update", "patch", "delete"}, verb) {
		m.askEvents(w, r)
	}
}

func (m *eventMirror) mirrorEvents(ctx context.Context) (missing []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, eventsTimeout)
	defer cancel()
	since := m.cache.RV()
	events, missing, err := m.backend.Events(ctx, "")
	if err != nil {
		return missing, err
	}
	newer := func(k cache.Key) bool { // somebody wrote it while the nodes were asked
		o, there := m.cache.Get(k)
		return there && o.RV > since
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var objects []cache.Object
	current := map[cache.Key]bool{}
	for _, e := range events {
		k := cache.Key{Resource: state.Events, Namespace: cache.MetaString(e, "namespace"), Name: cache.MetaString(e, "name")}
		current[k] = true
		if !newer(k) {
			objects = append(objects, cache.Object{Key: k, Source: cache.Decoded(e)})
		}
	}
	var gone []cache.Key
	if len(missing) == 0 {
		old, _ := m.cache.List(state.Events, "")
		for _, o := range old {
			if !current[o.Key] && o.RV <= since {
				gone = append(gone, o.Key)
			}
		}
	}
	return missing, m.cache.Apply(objects, gone)
}

// keepAskingEvents has the mirror refreshed until release is called.
func (m *eventMirror) keepAskingEvents() (release func()) {
	m.watchers.Add(1)
	return func() { m.watchers.Add(-1) }
}

// followEvents refreshes the mirror while Events are watched; it ends with ctx.
func (m *eventMirror) followEvents(ctx context.Context) {
	tick := time.NewTicker(eventsEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if m.watchers.Load() == 0 {
			continue
		}
		if _, err := m.mirrorEvents(ctx); err != nil && ctx.Err() == nil {
			m.log.Debug("Events could not be gathered", "err", err)
		}
	}
}

// sourceOf is who tells an Event, of either face.
func sourceOf(event map[string]any) string {
	for _, field := range []string{"source", "deprecatedSource"} {
		source, _ := event[field].(map[string]any)
		if component, _ := source["component"].(string); component != "" {
			return component
		}
	}
	for _, field := range []string{"reportingComponent", "reportingController"} {
		if controller, _ := event[field].(string); controller != "" {
			return controller
		}
	}
	return ""
}
