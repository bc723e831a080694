package replicated

import (
	"fmt"
	"testing"

	"holon/crdt/state"
	"holon/testnet/golden"
)

var (
	sampleNote     = state.EncodeRegister(note{Term: 3, Seat: "db/image", Floor: 2, Beat: 7, Pinned: []string{"n2"}, Origin: 1<<63 | 5, Attempt: 1<<63 | 6})
	sampleRegister = state.EncodeRegister(register{Serial: 9, Term: 3, Current: []string{"db/image"}, Attempt: 1<<63 | 6, Taken: true})
)

func words[T any](decode func([]byte) (T, error)) func([]byte) (string, error) {
	return func(data []byte) (string, error) {
		v, err := decode(data)
		return fmt.Sprintf("%+v\n", v), err
	}
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{Name: "custodynote.v1", Text: true, Make: func(*testing.T) []byte { return sampleNote }, Read: words(decodeNote)})
	golden.Check(t, golden.Format{Name: "custodyregister.v1", Text: true, Make: func(*testing.T) []byte { return sampleRegister }, Read: words(decodeRegister)})
}

func FuzzDecode(f *testing.F) {
	f.Add(sampleNote)
	f.Add(sampleRegister)
	f.Fuzz(func(t *testing.T, data []byte) {
		if n, err := decodeNote(data); err == nil {
			if again, err := decodeNote(state.EncodeRegister(n)); err != nil || fmt.Sprint(again) != fmt.Sprint(n) {
				t.Errorf("%+v is read back as %+v: %v", n, again, err)
			}
		}
		if r, err := decodeRegister(data); err == nil {
			if again, err := decodeRegister(state.EncodeRegister(r)); err != nil || fmt.Sprint(again) != fmt.Sprint(r) {
				t.Errorf("%+v is read back as %+v: %v", r, again, err)
			}
		}
	})
}
