package edits

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
)

// desk is a Book of one node, without a cluster.
type desk struct {
	id       crdt.ReplicaID
	time     uint64
	records  map[state.Key]*crdt.Record
	told     []string
	messages []string
}

func (d *desk) Record(key state.Key) *crdt.Record { return d.records[key] }

func (d *desk) Replica() crdt.ReplicaID { return d.id }

func (d *desk) Author(replica crdt.ReplicaID) string { return string('a' + rune(replica[0])) }

func (d *desk) Due(state.Key, *crdt.Object, map[string][]byte) {}

func (d *desk) Await(state.Key, *crdt.Object, map[string][]byte) error { return nil }

func (d *desk) Tell(_ bool, _ state.Key, reason, format string, args ...any) {
	d.told, d.messages = append(d.told, reason), append(d.messages, fmt.Sprintf(format, args...))
}

func (d *desk) Write(key state.Key, change func(*crdt.Record, crdt.Write) (*crdt.Record, error)) error {
	d.time = max(d.time, d.records[key].Time()) + 1
	next, err := change(d.records[key], crdt.Write{Dot: crdt.Dot{Replica: d.id, Counter: d.time}, Stamp: crdt.Stamp{Time: d.time, Replica: d.id}})
	if err == nil {
		d.records[key] = next
	}
	return err
}

// says is a ConfigMap with one word, as registers.
func says(t *testing.T, word string) map[string][]byte {
	registers, err := state.Builtin().Look(state.ConfigMaps).Flatten(map[string]any{"data": map[string]any{"word": word}})
	if err != nil {
		t.Fatal(err)
	}
	return registers
}

// TestAConflictIsToldAndSettled: two sides of a partition edit one field, and a user takes
// what has lost.
func TestAConflictIsToldAndSettled(t *testing.T) {
	key := state.MakeKey(state.ConfigMaps, "default", "c")
	one := &desk{id: crdt.ReplicaID{1}, records: map[state.Key]*crdt.Record{}}
	other := &desk{id: crdt.ReplicaID{2}, time: 10, records: map[state.Key]*crdt.Record{}}
	if err := (Edits{one}).Create(key, crdt.UID{1}, says(t, "first")); err != nil {
		t.Fatal(err)
	}
	other.records[key] = one.records[key]
	for d, word := range map[*desk]string{one: "one's", other: "other's"} {
		if err := (Edits{d}).Update(key, d.records[key].Live(), says(t, "first"), says(t, word)); err != nil {
			t.Fatal(err)
		}
	}
	one.merge(key, other.records[key])
	if got := strings.Join(one.told, " "); got != "FieldConflict" {
		t.Errorf("it tells %q", got)
	}
	conflicts := state.Builtin().Of(key).Conflicts(one.records[key])
	if len(conflicts) != 1 || string(conflicts[0].Losers[0].Value) != string(says(t, "one's")[conflicts[0].Path]) {
		t.Fatalf("in conflict are %+v", conflicts)
	}
	if err := (Edits{one}).Settle(key, conflicts[0].Path, 1); !errors.Is(err, ErrNotFound) {
		t.Errorf("a loser that is not there: %v", err)
	}
	if err := (Edits{one}).Settle(key, conflicts[0].Path, 0); err != nil {
		t.Fatal(err)
	}
	live := one.records[key].Live()
	if got := string(live.Registers[conflicts[0].Path].Value); got != string(conflicts[0].Losers[0].Value) || len(state.Builtin().Of(key).Conflicts(one.records[key])) > 0 {
		t.Errorf("settled, it says %q, and in conflict are %v", got, state.Builtin().Of(key).Conflicts(one.records[key]))
	}
}

// Someone may read Events who may not read the object.
func TestTheEventsOfAMergeQuoteNoValues(t *testing.T) {
	key, uid := state.MakeKey(state.ConfigMaps, "default", "c"), crdt.UID{1}
	edit := func(d *desk, word string) error {
		return Edits{d}.Update(key, d.records[key].Live(), says(t, "first"), says(t, word))
	}
	for reason, meanwhile := range map[string]func(*desk) error{
		"FieldConflict": func(d *desk) error { return edit(d, "private too") },
		"EditLost":      func(d *desk) error { return Edits{d}.remove(key, uid) },
	} {
		one := &desk{id: crdt.ReplicaID{1}, records: map[state.Key]*crdt.Record{}}
		if err := (Edits{one}).Create(key, uid, says(t, "first")); err != nil {
			t.Fatal(err)
		}
		other := &desk{id: crdt.ReplicaID{2}, time: 10, records: map[state.Key]*crdt.Record{key: one.records[key]}}
		if err := errors.Join(edit(one, "private"), meanwhile(other)); err != nil {
			t.Fatal(err)
		}
		one.merge(key, other.records[key])
		if len(one.told) != 1 || one.told[0] != reason || !strings.Contains(one.messages[0], "data.word") || strings.Contains(one.messages[0], "private") {
			t.Errorf("want %s with the field and without its values, got %q: %q", reason, one.told, one.messages)
		}
	}
}
