package storage

import (
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

func TestARestoreTakesAClass(t *testing.T) {
	_, st, _ := convertible(t)
	for _, class := range []string{valid.ReplicatedClass, valid.LocalClass} { // the second time, the restore is under way already
		if err := st.Restore(data, "backup", class, func(string) state.Key { return "" }); err != nil {
			t.Fatal(err)
		}
		if claim := st.Locate(data).Claim; claim.Class() != class || !claim.Restoring() {
			t.Errorf("the claim has the class %s and %+v, want %s", claim.Class(), claim.Binding, class)
		}
	}
}
