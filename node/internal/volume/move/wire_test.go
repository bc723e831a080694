package move

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"holon/testnet/golden"
)

func opening(t testing.TB) []byte {
	var b bytes.Buffer
	for _, line := range []any{offer{Staged: "pvc-5b1c2a9e-1f0a-4d5e-9c43-0a1b2c3d4e5f-1@n1", Epoch: 3, Attempt: 2}, verdict{Refused: "no room"}} {
		if err := writeLine(&b, line); err != nil {
			t.Fatal(err)
		}
	}
	return b.Bytes()
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "move.v1", Text: true,
		Make: func(t *testing.T) []byte { return opening(t) },
		Read: func(data []byte) (string, error) {
			var o offer
			var v verdict
			r := bytes.NewReader(data)
			if err := readLine(r, &o); err != nil {
				return "", err
			}
			err := readLine(r, &v)
			return fmt.Sprintf("offers %s\nepoch %d, attempt %d\nrefused: %s", o.Staged, o.Epoch, o.Attempt, v.Refused), err
		},
	})
}

// FuzzLine checks that readLine takes no byte of what follows its line, and no more than its bound.
func FuzzLine(f *testing.F) {
	f.Add(opening(f))
	f.Add([]byte(strings.Repeat(" ", 2*lineBytesMax) + "{}\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := bytes.NewReader(data)
		err := readLine(r, new(offer))
		rest, _ := io.ReadAll(r)
		if _, after, _ := bytes.Cut(data, []byte{'\n'}); err == nil && !bytes.Equal(rest, after) {
			t.Errorf("%q is left of %q", rest, data)
		}
		if taken := len(data) - len(rest); taken > lineBytesMax {
			t.Errorf("it has read %d bytes", taken)
		}
	})
}
