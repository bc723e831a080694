package events

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
)

// Bounds of the ring of Events (class E): never a record, asked for.
const (
	ringMax    = 1000
	ringAgeMax = time.Hour // by this node's own monotonic clock
	// repeatsWithin is how many of the newest Events a fact may be a repetition of.
	repeatsWithin = 64
)

// ring keeps the newest Events of this node.
type ring struct {
	mu     sync.Mutex
	next   uint64
	events []*event
}

// event is what it takes to make an Event for whoever asks. The Event itself is ten times as large.
type event struct {
	fact        core.Fact
	about       reference
	node        string
	number      uint64
	count       int64
	first, last int64        // Unix time
	at          core.Instant // of the last occurrence
}

// reference names an object of the API. It has no uid while this node does not show the object.
type reference struct{ apiVersion, kind, namespace, name, uid string }

// Record makes a log line and an Event of a fact.
func (j *Journal) Record(f core.Fact) {
	log := j.cfg.Log.Info
	if f.Warning {
		log = j.cfg.Log.Warn
	}
	log(f.Message, "reason", f.Reason, "about", string(f.About))
	j.ring.add(j.cfg.Now(), j.cfg.Node, f, j.involved(f.About))
}

// involved refers to what a fact is about: an object of the API, or this node.
func (j *Journal) involved(about state.Key) reference {
	resource, namespace, name := about.Split()
	kind := j.cfg.Cache.Now().Kinds().Look(resource)
	if !kind.Shown() {
		kind = state.Builtin().Look(state.Nodes)
		resource, namespace, name = state.Nodes, "", j.cfg.Node
	}
	o, _ := j.cfg.Cache.Get(cache.Key{Resource: resource, Namespace: namespace, Name: name})
	return reference{kind.APIVersion, kind.Kind, namespace, name, cache.UIDOf(o.Value())}
}

func (r *ring) add(now core.Instant, node string, f core.Fact, about reference) {
	r.mu.Lock()
	defer r.mu.Unlock()
	wall := time.Now().Unix()
	for _, e := range slices.Backward(r.events[max(len(r.events)-repeatsWithin, 0):]) {
		if e.fact == f && !namesakes(e.about.uid, about.uid) {
			e.count, e.last, e.at = e.count+1, wall, now
			e.about.uid = cmp.Or(e.about.uid, about.uid)
			return
		}
	}
	if len(r.events) == ringMax {
		r.events = slices.Delete(r.events, 0, 1)
	}
	r.next++
	r.events = append(r.events, &event{fact: f, about: about, node: node, number: r.next, count: 1, first: wall, last: wall, at: now})
}

// namesakes reports whether two UIDs under one name are known to mean different objects. kubectl finds Events by UID.
func namesakes(a, b string) bool { return a != "" && b != "" && a != b }

func (e *event) key() cache.Key {
	name := fmt.Sprintf("%s.%s.%d", e.about.name, e.node, e.number)
	return cache.Key{Resource: state.Events, Namespace: cmp.Or(e.about.namespace, "default"), Name: name}
}

// value is the Event as the API shows it.
func (e *event) value() map[string]any {
	involved := map[string]any{"apiVersion": e.about.apiVersion, "kind": e.about.kind, "namespace": e.about.namespace, "name": e.about.name}
	if e.about.uid != "" {
		involved["uid"] = e.about.uid
	}
	level := "Normal"
	if e.fact.Warning {
		level = "Warning"
	}
	key := e.key()
	first, last := time.Unix(e.first, 0).UTC().Format(time.RFC3339), time.Unix(e.last, 0).UTC().Format(time.RFC3339)
	return map[string]any{
		"apiVersion": "v1", "kind": "Event",
		"metadata": map[string]any{
			"name": key.Name, "namespace": key.Namespace, "creationTimestamp": first,
			"uid": state.DerivedUID("event", e.node, fmt.Sprint(e.number), first).String(),
		},
		"involvedObject": involved,
		"reason":         e.fact.Reason, "message": e.fact.Message, "type": level, "count": e.count,
		"firstTimestamp": first, "lastTimestamp": last,
		"source":             map[string]any{"component": "holon", "host": e.node},
		"reportingComponent": "holon", "reportingInstance": e.node,
	}
}

// list gives the Events of a namespace (all if empty), oldest first.
func (r *ring) list(now core.Instant, namespace string) []map[string]any {
	var found []map[string]any
	for _, e := range r.copies() {
		if e.at >= now-ringAgeMax && (namespace == "" || e.key().Namespace == namespace) {
			found = append(found, e.value())
		}
	}
	return found
}

// copies lets a reader make its Events without holding up the node's steps.
func (r *ring) copies() []event {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make([]event, len(r.events))
	for i, e := range r.events {
		all[i] = *e
	}
	return all
}

// forget removes what this node has of an Event as it was shown, perhaps with what others saw.
func (r *ring) forget(node string, shown map[string]any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key, seenHere := eventKey(shown), shown["reportingComponent"] == "holon" && slices.Contains(reporters(shown), node)
	r.events = slices.DeleteFunc(r.events, func(e *event) bool {
		return e.key() == key || seenHere && e.fact.Reason == shown["reason"] && sameThing(e.value()) == sameThing(shown)
	})
}
