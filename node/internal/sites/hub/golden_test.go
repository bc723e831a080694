package hub

import (
	"encoding/json"
	"fmt"
	"testing"

	"holon/crdt/state"
	"holon/node/internal/sites/waves"
	"holon/testnet/golden"
)

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "hubledger.v1", Text: true,
		Make: func(*testing.T) []byte {
			approval := waves.Approval{ReleaseCommit: state.ReleaseCommit{Release: "till", Serial: 5, Commit: "c0ffee", Prune: true}, Halted: true}
			text, _ := json.Marshal(waves.Ledger{Serial: 7, Since: 2, Releases: map[string]waves.Waves{"uid": {"rest": approval}}})
			return text
		},
		Read: func(data []byte) (string, error) {
			l, err := decodeLedger(string(data))
			a := l.Releases["uid"]["rest"]
			return fmt.Sprintln(l.Serial, l.Since, a.Release, a.Serial, a.Commit, a.Prune, a.Halted), err
		},
	})
}

func FuzzLedger(f *testing.F) {
	f.Add(`{"serial":7,"releases":{"uid":{"rest":{"release":"till","serial":5}},"none":null}}`)
	f.Fuzz(func(t *testing.T, text string) {
		if l, err := decodeLedger(text); err == nil {
			again, _ := json.Marshal(l)
			if same, err := decodeLedger(string(again)); err != nil || !same.Equal(&l) {
				t.Errorf("%q is written as %s", text, again)
			}
		}
	})
}
