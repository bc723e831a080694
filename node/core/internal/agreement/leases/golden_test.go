package leases

import (
	"bytes"
	"fmt"
	"testing"

	"holon/crdt"
	"holon/testnet/golden"
)

func TestGolden(t *testing.T) {
	sample := &Lease{crdt.UID{1}, 2, map[string][]byte{"/spec": []byte(`{"holderIdentity":"a"}`)}, []uint64{3, 4}, crdt.UID{5}}
	golden.Check(t, golden.Format{Name: "agreed.v1", Make: func(*testing.T) []byte { return sample.encode() }, Read: func(data []byte) (string, error) {
		l, err := decodeLease(data)
		if err != nil {
			return "", err
		}
		return fmt.Sprintf("%s number %d by %v, adopted %s\n%q\nsum %d\n", l.UID, l.Number, l.Writers, l.Adopted, l.Fields, sumOf(l.UID, l.Fields)), nil
	}})
}

func FuzzLease(f *testing.F) {
	f.Add((&Lease{crdt.UID{1}, 2, map[string][]byte{"/spec": []byte(`{}`)}, []uint64{3}, crdt.UID{5}}).encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		l, err := decodeLease(data)
		if err != nil {
			return
		}
		if again, err := decodeLease(l.encode()); err != nil || !bytes.Equal(again.encode(), l.encode()) {
			t.Fatalf("%+v became %+v: %v", l, again, err)
		}
	})
}
