package view

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
)

const (
	// ChangesMax is how many changes of objects are remembered.
	ChangesMax = 500
	// changeBytesMax bounds the states of objects that they hold on to.
	changeBytesMax = 8 << 20
	// fieldsMax is how many fields of one change are listed.
	fieldsMax = 16
)

// Edit is a write to a field, or the creation or deletion of an object.
type Edit struct {
	Ref
	Action string    `json:"action"` // created, changed or deleted
	Field  string    `json:"field,omitempty"`
	Value  string    `json:"value,omitempty"` // abridged JSON; never of a Secret
	Write  string    `json:"write"`           // names the write alike on every node
	Node   string    `json:"node,omitempty"`  // where it was written, if that is known
	Seen   time.Time `json:"seen"`            // when it arrived here
}

// Change is what the node notes of a changed object. Nothing is decoded until somebody looks.
type Change struct {
	Key           cache.Key
	Kind          *state.Kind   // nil: the built-in row of the resource
	Before, After *cache.Object // nil: it was not there, or is not any more
	Stored        Stored
	Seen          time.Time

	entries Entries // made at the first look
	id      uint64
}

// Stored is the record that a change left.
type Stored interface {
	Record() *crdt.Record
	Encoded() []byte
}

// size is about what a change keeps alive. A decoded object does not know its size, so the record stands in for it.
func (c *Change) size() int {
	size := len(c.Stored.Encoded())
	if c.Before != nil {
		size = max(size, cache.SizeOf(c.Before.Source))
	}
	return size
}

// Edits remembers the latest changes. The zero value is ready.
type Edits struct {
	mu      sync.Mutex
	count   uint64
	changes []*Change
	bytes   int // the sum of their sizes
}

// Note records a change.
func (e *Edits) Note(c Change) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.count++
	c.id = e.count
	e.changes, e.bytes = append(e.changes, &c), e.bytes+c.size()
	for len(e.changes) > ChangesMax || e.bytes > changeBytesMax {
		e.bytes -= e.changes[0].size()
		e.changes[0], e.changes = nil, e.changes[1:]
	}
}

// Section has the edits of all remembered changes, for one Feed. writers gives the names of nodes.
func (e *Edits) Section(writers func() map[crdt.ReplicaID]string) Section {
	basis := func() any {
		e.mu.Lock()
		defer e.mu.Unlock()
		return e.count
	}
	build := func(Entries) Entries {
		e.mu.Lock()
		changes := slices.Clone(e.changes)
		e.mu.Unlock()
		all, names := Entries{}, writers()
		for _, c := range changes {
			if c.entries == nil {
				c.entries = Entries{}
				for i, edit := range c.edits(names) {
					c.entries[strconv.FormatUint(c.id*fieldsMax+uint64(i), 10)] = NewEntry(ListRight(edit.Resource, edit.Namespace), edit)
				}
			}
			maps.Copy(all, c.entries)
		}
		return all
	}
	return Section{Name: "edits", Basis: basis, Build: build}
}

func (c *Change) edits(names map[crdt.ReplicaID]string) (list []Edit) {
	kind := cmp.Or(c.Kind, state.Builtin().Look(c.Key.Resource))
	edit := func(action string, w crdt.Write) Edit {
		return Edit{Ref: refOf(kind, c.Key), Action: action, Write: w.Dot.String(), Node: names[w.Dot.Replica], Seen: c.Seen}
	}
	var before map[string]any
	if c.Before != nil {
		before = c.Before.Value()
	}
	record := c.Stored.Record()
	live := record.Live()
	switch {
	case live == nil:
		for uid, o := range record.Objects {
			if o.Dead != nil && uid.String() == cache.UIDOf(before) {
				list = append(list, edit("deleted", *o.Dead))
			}
		}
		return list
	case c.After == nil:
		return nil
	case before == nil:
		return []Edit{edit("created", live.Birth)}
	}
	for _, path := range changedPaths(kind, before, c.After.Value(), live) {
		e := edit("changed", live.Registers[path].Write)
		if e.Field = state.FieldName(path); c.Key.Resource != state.Secrets {
			e.Value = state.Short(live.Registers[path].Value)
		}
		list = append(list, e)
	}
	return list
}

// changedPaths lists the stored fields of users in which two states of an object differ.
func changedPaths(kind *state.Kind, before, after map[string]any, stored *crdt.Object) (paths []string) {
	was, errBefore := kind.Flatten(before)
	is, errAfter := kind.Flatten(after)
	if errBefore != nil || errAfter != nil {
		return nil // the fields of such an object have no names
	}
	for path := range stored.Registers {
		container := isContainer(was[path]) || isContainer(is[path]) // the fields inside say more
		if state.UsersWrite(path) && !container && !bytes.Equal(was[path], is[path]) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths[:min(len(paths), fieldsMax)]
}

func isContainer(value []byte) bool { return string(value) == "{}" || string(value) == "[]" }
