package crilog

import (
	"bytes"
	"strings"
	"testing"

	"holon/testnet/golden"
)

func TestGoldenLog(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "log.v1", Text: true,
		Make: func(*testing.T) []byte {
			return []byte("2026-01-02T03:04:05.6Z stdout F a line\n2026-01-02T03:04:05.7Z stderr P half \n2026-01-02T03:04:05.8Z stderr F of it\n")
		},
		Read: func(b []byte) (string, error) {
			var out strings.Builder
			r := newReader(&out, nil)
			r.opts.Timestamps = true
			_, err := r.records(bytes.NewReader(b))
			return out.String(), err
		},
	})
}

// FuzzLog: no panic, and nothing is shown that is not in the log.
func FuzzLog(f *testing.F) {
	f.Add([]byte("2026-01-02T03:04:05.6Z stdout F a line\n"))
	f.Add([]byte("2026-01-02T03:04:05.6Z stdout P\n \n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var out bytes.Buffer
		if _, err := newReader(&out, nil).records(bytes.NewReader(b)); err == nil && out.Len() > len(b) {
			t.Fatalf("%d bytes became %d", len(b), out.Len())
		}
	})
}
