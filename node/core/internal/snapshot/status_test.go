package snapshot

import (
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"holon/crdt/state"
)

// A status has to be read whatever the words of a file system are.
func TestMessagesOfCopiesAreBoundedText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := short(string(rapid.SliceOfN(rapid.Byte(), 0, 2*state.CopyMessageMax).Draw(t, "text")))
		if !utf8.ValidString(text) || len(text) > state.CopyMessageMax {
			t.Errorf("%d bytes: %q", len(text), text)
		}
	})
}
