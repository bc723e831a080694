package trash

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/testnet/golden"
)

var sample = note{
	Claim: data, Labels: map[string]string{"app": "db"}, Annotations: map[string]string{"a": "b"}, Spec: map[string]any{"volumeMode": "Filesystem"},
	Formers: []string{"first"}, Bound: true, Deleted: true, Since: time.Hour, Ended: true, Heir: "pvc-next",
}

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "volumenote.v1",
		Make: func(*testing.T) []byte { return state.EncodeRegister(sample) },
		Read: func(b []byte) (string, error) {
			n, ok := decodeNote(b)
			if !ok {
				return "", errors.New("unreadable")
			}
			return fmt.Sprintln(n.Claim, n.Labels, n.Annotations, n.Spec, n.Formers, n.Bound, n.Deleted, n.Since, n.Ended, n.Heir), nil
		},
	})
}

// FuzzNote boots with any note about the volume of a live claim, which must stay.
func FuzzNote(f *testing.F) {
	f.Add(state.EncodeRegister(sample), "1")
	f.Add([]byte(`{"deleted":true,"ended":true,"since":1}`), "9223372036854775807")
	f.Fuzz(func(t *testing.T, value []byte, running string) {
		b := newBench(t, "")
		volume := b.claim(data, "")
		b.Env.Persist(diskNotes+volume, value)
		b.Env.Persist(diskRunning, []byte(running))
		b.boot()
		b.Settle(100 * time.Hour)
		b.removes("whatever the note says")
	})
}
