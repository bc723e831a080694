package edits

import (
	"slices"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
)

func (d *desk) merge(key state.Key, theirs *crdt.Record) {
	ours := d.records[key]
	d.records[key] = crdt.Join(ours, theirs)
	Edits{d}.Merged(key, ours, theirs, d.records[key])
}

// Three sides of a split create the same object. The third loses to the second, while elsewhere the second loses to the first. The
// second's tombstone must not take with it the mark that no user has deleted the third, or its data would be removed.
func TestALoserOfALoserIsNotTakenForDeleted(t *testing.T) {
	third := crdt.UID{3}
	bound := state.Binding{Node: "c", Volume: "pvc-" + third.String()}
	for resource, test := range map[string]struct {
		all, thirdOnly map[string][]byte
		kept           func(state.Key, *crdt.Record) bool
	}{
		state.Claims: {nil, map[string][]byte{state.ClaimBinding: state.EncodeRegister(bound)}, func(key state.Key, rec *crdt.Record) bool {
			claim, err := state.DecodeClaim(key, rec)
			return err == nil && claim.Losers[third] && claim.Binding == bound
		}},
		state.Snapshots: {nil, nil, func(key state.Key, rec *crdt.Record) bool {
			snapshot, err := state.DecodeSnapshot(key, rec)
			return err == nil && snapshot.Losers[third]
		}},
		"widgets.example.com": {map[string][]byte{"/holon.dev~1version": []byte(`"v1"`)}, nil, func(_ state.Key, rec *crdt.Record) bool {
			return slices.Contains(state.Names(rec.Live()), third.String())
		}},
	} {
		key := state.MakeKey(resource, "default", "data")
		create := func(id byte, more map[string][]byte) *desk {
			d := &desk{id: crdt.ReplicaID{id}, time: 10 * uint64(id), records: map[state.Key]*crdt.Record{}}
			for _, values := range []map[string][]byte{test.all, more} {
				if err := (Edits{d}).set(key, crdt.UID{id}, values); err != nil {
					t.Fatal(err)
				}
			}
			return d
		}
		a, b, c := create(1, nil), create(2, nil), create(3, test.thirdOnly)
		a.merge(key, b.records[key])
		c.merge(key, b.records[key])
		ofA, ofC := a.records[key], c.records[key]
		a.merge(key, ofC)
		c.merge(key, ofA)
		for _, d := range []*desk{a, c} {
			if rec := d.records[key]; !rec.Buried(third) || !test.kept(key, rec) {
				t.Errorf("%s on %s: the winner has %v", resource, d.Author(d.id), rec.Live().Registers)
			}
		}
	}
}
