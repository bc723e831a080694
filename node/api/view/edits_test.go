package view

import (
	"testing"

	"holon/crdt"
	"holon/node/api/cache"
)

// bytesOf stands for a stored record, and for the object that is shown from it.
type bytesOf []byte

func (b bytesOf) Record() *crdt.Record           { return nil }
func (b bytesOf) Encoded() []byte                { return b }
func (b bytesOf) Value(cache.Key) map[string]any { return nil }
func (b bytesOf) Size() int                      { return len(b) }

func TestEditsAreBoundedInNumberAndBytes(t *testing.T) {
	small, large := make(bytesOf, 100), make(bytesOf, changeBytesMax/10)
	for name, c := range map[string]struct {
		change Change
		kept   int
	}{
		"small updates":    {Change{Before: &cache.Object{Source: small}, Stored: small}, ChangesMax},
		"large creations":  {Change{Stored: large}, 10},
		"large updates":    {Change{Before: &cache.Object{Source: large}, Stored: large}, 10},
		"large deletions":  {Change{Before: &cache.Object{Source: large}, Stored: small}, 10},
		"a large workload": {Change{Before: &cache.Object{Source: cache.Decoded{}}, Stored: large}, 10},
	} {
		var e Edits
		for range 2 * ChangesMax {
			e.Note(c.change)
		}
		if len(e.changes) != c.kept || e.changes[c.kept-1].id != 2*ChangesMax {
			t.Errorf("%s: %d changes are kept, want the last %d", name, len(e.changes), c.kept)
		}
	}
}
