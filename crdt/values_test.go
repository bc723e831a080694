package crdt_test

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holon/crdt"
	"holon/crdt/crdttest"
)

func TestViewValuesReadsTheWinners(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var joined *crdt.Record // has the most siblings and objects
		for _, r := range crdttest.Records().Draw(t, "records") {
			joined = crdt.Join(joined, r)
			uid, values, ok := crdt.ViewValues(joined.Encode())
			if live := len(joined.Objects) - joined.Graves(); ok != (live == 1) {
				t.Fatalf("ViewValues reports %v for %d live objects", ok, live)
			}
			if !ok {
				continue
			}
			o, want := joined.Live(), []crdt.PathValue{}
			for _, path := range slices.Sorted(maps.Keys(o.Registers)) {
				want = append(want, crdt.PathValue{Path: []byte(path), Value: o.Registers[path].Value})
			}
			if uid != o.UID || !reflect.DeepEqual(values, want) {
				t.Fatalf("read %s %q, want %s %q", uid, values, o.UID, want)
			}
		}
	})
}
