package kinds

import (
	"testing"

	"holon/crdt/state"
)

// What the store shows is served as its table says, and found by the names that people use.
func TestEachKindOfTheStoreIsServed(t *testing.T) {
	for is := range state.Builtin().All() {
		if !is.Shown() {
			continue
		}
		k := builtin.Named(is.Singular())
		if k == nil || k.Key() != is.Resource || k.Make == nil || k.row == nil || k.columns == nil {
			t.Errorf("%s is in the table of the store, and in the API as %+v", is.Resource, k)
			continue
		}
		if is.Source == state.Stored && (k.Fields == nil || k.Validate == nil) {
			t.Errorf("%s is stored, and nobody says which of its fields are honoured, or judges it", is.Resource)
		}
	}
}
