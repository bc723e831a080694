package badger

import (
	"fmt"
	"testing"

	"holon/crdt"
)

// Without compactors, writes would stall for good at eight tables.
func TestCompactorsRunOnlyWhenThereIsWork(t *testing.T) {
	s, err := Open(t.TempDir(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	value := make([]byte, inlineBytes/2)
	for i := range 10 * memTableBytes / len(value) {
		s.mu.Lock()
		err, paused := s.commit([]crdt.KV{{Key: fmt.Sprint(i), Value: value}}), s.compactors.paused
		s.mu.Unlock()
		if err != nil || i == 0 && !paused || i == quietBytes/len(value)-1 && paused {
			t.Fatalf("write %d: paused %v, %v", i, paused, err)
		}
	}
}
