package guard

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"holon/testnet/golden"
)

var sample = record{
	Lease{Run: "run-1", Name: "default/db-0", Fence: 1<<32 | 7, Term: 10 * time.Second, Until: time.Hour},
	"00000000-1111-2222-3333-444444444444",
}

func encoded(t testing.TB, r record) []byte {
	t.Helper()
	b, err := r.encode()
	must(t, err)
	return b
}

func TestGoldenLease(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "lease.v1",
		Make: func(t *testing.T) []byte { return encoded(t, sample) },
		Read: func(b []byte) (string, error) {
			r, err := decode(b)
			return fmt.Sprintf("%+v\n", r), err
		},
	})
}

// FuzzLease mends the checksum, to get behind it: no panic, and what is read can be written again.
func FuzzLease(f *testing.F) {
	f.Add(encoded(f, sample)[:100])
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = decode(b)
		file := make([]byte, sumAt)
		copy(file, b)
		r, err := decode(binary.BigEndian.AppendUint32(file, crc32.ChecksumIEEE(file)))
		if err != nil {
			return
		}
		if again, err := decode(encoded(t, r)); err != nil || again != r {
			t.Fatalf("%+v became %+v: %v", r, again, err)
		}
	})
}
