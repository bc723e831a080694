package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"holon/crdt"
)

func TestOnlyMovesAreRememberedAsSuch(t *testing.T) {
	d := &traced{memory: memory{pairs: map[string][]byte{}}, dir: t.TempDir()}
	boot := func(machine string, movedFrom ...crdt.ReplicaID) crdt.ReplicaID {
		t.Helper()
		_, b, err := Boot(d, d.dir, Machine{"machine-id": machine})
		if err != nil || !slices.Equal(b.MovedFrom, movedFrom) {
			t.Fatalf("on %s it was moved from %v, want %v: %v", machine, b.MovedFrom, movedFrom, err)
		}
		return b.Replica
	}
	first := boot("a")
	second := boot("b", first)
	boot("b", first)
	boot("c", first, second)

	if err := os.Remove(filepath.Join(d.dir, MarkFile)); err != nil {
		t.Fatal(err)
	}
	boot("d")
	boot("e", boot("d"))
}
