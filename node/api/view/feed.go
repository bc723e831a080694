package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync"
	"time"
)

// Right is what a user must be allowed in order to see an entry. Resource includes the group, as in "deployments.apps".
type Right struct{ Verb, Resource, Namespace string }

// StatusRight guards what is said about the members.
var StatusRight = Right{Verb: "get", Resource: "status.holon.dev"}

// WhyRight guards what is said about the placement of workloads.
func WhyRight(namespace string) Right { return Right{"get", "why.holon.dev", namespace} }

// ListRight guards what is said about objects.
func ListRight(resource, namespace string) Right { return Right{"list", resource, namespace} }

// Entry is one item of a section, encoded once for all readers.
type Entry struct {
	right Right
	json  json.RawMessage
	rv    uint64 // of the object that it summarizes, if any
}

// NewEntry encodes a value of one of the API's types.
func NewEntry(right Right, value any) Entry {
	text, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("view: a %T does not encode: %v", value, err))
	}
	return Entry{right: right, json: text}
}

// Entries are those of a section, by key. They never change once built.
type Entries map[string]Entry

// Section is one part of a view.
type Section struct {
	Name string
	// Basis is a comparable value that differs whenever Build would give something else.
	Basis func() any
	// Build may take over entries of its last result.
	Build func(last Entries) Entries
}

// built is a section as of one basis.
type built struct {
	name    string
	basis   any
	entries Entries
}

// Feed builds the sections of a view when somebody reads, and only those that have changed.
type Feed struct {
	Node     string
	Sections []Section

	mu   sync.Mutex
	last map[string]*built
}

func (f *Feed) current() (all []*built) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last == nil {
		f.last = map[string]*built{}
	}
	for _, s := range f.Sections {
		switch basis, last := s.Basis(), f.last[s.Name]; {
		case last == nil:
			f.last[s.Name] = &built{s.Name, basis, s.Build(nil)}
		case last.basis != basis:
			f.last[s.Name] = &built{s.Name, basis, s.Build(last.entries)}
		}
		all = append(all, f.last[s.Name])
	}
	return all
}

// Reader follows a feed for one user.
type Reader struct {
	feed    *Feed
	may     func(Right) bool
	granted map[Right]bool
	seen    map[string]*built
	sent    map[string]Entries
}

// Reader shows only what may allows, and takes back what it allows no longer.
func (f *Feed) Reader(may func(Right) bool) *Reader {
	return &Reader{feed: f, may: may, granted: map[Right]bool{}, seen: map[string]*built{}, sent: map[string]Entries{}}
}

// Next is the whole view the first time, and then what has changed.
func (r *Reader) Next(now time.Time) Frame {
	for right, was := range r.granted {
		if r.may(right) != was {
			clear(r.granted)
			clear(r.seen)
		}
	}
	frame := Frame{Node: r.feed.Node, Time: now, Sections: map[string]map[string]json.RawMessage{}}
	for _, section := range r.feed.current() {
		if r.seen[section.name] == section {
			continue
		}
		visible := r.visible(section.entries)
		if changes := diff(r.sent[section.name], visible); len(changes) > 0 {
			frame.Sections[section.name] = changes
		}
		r.seen[section.name], r.sent[section.name] = section, visible
	}
	return frame
}

func (r *Reader) visible(all Entries) Entries {
	visible := make(Entries, len(all))
	for key, e := range all {
		if _, known := r.granted[e.right]; !known {
			r.granted[e.right] = r.may(e.right)
		}
		if r.granted[e.right] {
			visible[key] = e
		}
	}
	return visible
}

func diff(before, after Entries) map[string]json.RawMessage {
	changes := map[string]json.RawMessage{}
	for key, e := range after {
		if !bytes.Equal(before[key].json, e.json) {
			changes[key] = e.json
		}
	}
	for key := range before {
		if _, stays := after[key]; !stays {
			changes[key] = nil
		}
	}
	return changes
}
