package view

import (
	"maps"
	"strconv"
	"sync"
	"time"

	"holon/crdt/state"
)

// spansMax is how many finished absences are remembered, and how many finished stand-ins.
const spansMax = 1000

// Span is a time in which a node was out of reach, or in which it stood in for a slot of a workload.
type Span struct {
	Node     string          `json:"node"`
	Workload Ref             `json:"workload,omitzero"`
	Slot     state.SlotIndex `json:"slot,omitempty"`
	From     time.Time       `json:"from"`
	Until    time.Time       `json:"until,omitzero"` // absent: it still lasts

	id uint64
}

// presence is what is known about the reach of one member.
type presence struct {
	state  string
	since  time.Time
	silent time.Time // when it stopped answering; zero while it answers, or if it never has
	absent *Span
}

// History remembers absences and stand-ins since the node started. The zero value is ready.
type History struct {
	mu                 sync.Mutex
	version            uint64
	members            map[string]presence
	standing           map[Ref]map[state.SlotIndex]*Span
	absences, standIns []*Span // finished, oldest first
}

// NoteMember records the state of a member: alive, suspect, unreachable or left.
func (h *History) NoteMember(now time.Time, name, state string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.members[name]
	if p.state == state {
		return
	}
	switch {
	case state == "alive":
		p.silent = time.Time{}
	case p.state == "alive":
		p.silent = now
	}
	if p.absent != nil {
		h.finish(&h.absences, p.absent, now)
		p.absent = nil
	}
	if state == "unreachable" && !p.silent.IsZero() { // a node that has just started has not lost anybody
		p.absent = h.begin(Span{Node: name, From: p.silent})
	}
	if h.members == nil {
		h.members = map[string]presence{}
	}
	p.state, p.since = state, now
	h.members[name] = p
}

// Member says since when a member has been in its state, and when it stopped answering, if it has.
func (h *History) Member(name string) (since, lastHeard time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.members[name].since, h.members[name].silent
}

// NoteStandIns records who stands in for the slots of a workload now, by index.
func (h *History) NoteStandIns(now time.Time, workload Ref, nodes map[state.SlotIndex]string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	open := h.standing[workload]
	maps.DeleteFunc(open, func(slot state.SlotIndex, s *Span) bool {
		if nodes[slot] != s.Node {
			h.finish(&h.standIns, s, now)
		}
		return nodes[slot] != s.Node
	})
	if len(nodes) == 0 {
		delete(h.standing, workload)
		return
	}
	next := make(map[state.SlotIndex]*Span, len(nodes))
	for slot, node := range nodes {
		if next[slot] = open[slot]; next[slot] == nil {
			next[slot] = h.begin(Span{Node: node, Workload: workload, Slot: slot, From: now})
		}
	}
	if h.standing == nil {
		h.standing = map[Ref]map[state.SlotIndex]*Span{}
	}
	h.standing[workload] = next
}

func (h *History) begin(s Span) *Span {
	h.version++
	s.id = h.version
	return &s
}

func (h *History) finish(list *[]*Span, s *Span, now time.Time) {
	h.version++
	s.Until = now
	if len(*list) == spansMax {
		(*list)[0], *list = nil, (*list)[1:]
	}
	*list = append(*list, s)
}

// Section has all spans, finished or not.
func (h *History) Section() Section {
	return Section{Name: "spans", Build: h.build, Basis: func() any {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.version
	}}
}

func (h *History) build(Entries) Entries {
	all := Entries{}
	for _, s := range h.spans() {
		right := StatusRight
		if s.Workload != (Ref{}) {
			right = WhyRight(s.Workload.Namespace)
		}
		all[strconv.FormatUint(s.id, 10)] = NewEntry(right, s)
	}
	return all
}

func (h *History) spans() (all []Span) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, finished := range [][]*Span{h.absences, h.standIns} {
		for _, s := range finished {
			all = append(all, *s)
		}
	}
	for _, p := range h.members {
		if p.absent != nil {
			all = append(all, *p.absent)
		}
	}
	for _, open := range h.standing {
		for _, s := range open {
			all = append(all, *s)
		}
	}
	return all
}
