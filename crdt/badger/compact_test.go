package badger

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"holon/crdt"
	"holon/testnet/testenv"
)

// writeValues commits so many MiB under some keys, and notes the last value of each.
func writeValues(t *testing.T, s *Store, mib, keys int, want map[string]string) {
	const valueBytes, perBatch = 16 << 10, 8
	rng := rand.New(rand.NewPCG(1, uint64(len(want))))
	for n := 0; n < mib<<20/valueBytes; n += perBatch {
		var batch []crdt.KV
		for i := range perBatch {
			kv := crdt.KV{Key: fmt.Sprint("r/", (n+i)%keys), Value: randomBytes(rng, valueBytes)}
			batch, want[kv.Key] = append(batch, kv), string(kv.Value)
		}
		commit(t, s, batch...)
	}
}

func compactors(s *Store) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.db.Opts().NumCompactors
}

func TestASmallDatabaseStaysSmallWithoutCompactors(t *testing.T) {
	dir, want := t.TempDir(), map[string]string{}
	s := open(t, dir)
	writeValues(t, s, 24, 16, want)
	testenv.Eventually(t, "the tables are merged", func() error {
		tables := filesOf(t, dir, ".sst")
		return testenv.Unless(len(tables) <= freshTablesMax+2, tables)
	})
	if n := compactors(s); n != 0 {
		t.Errorf("%d compactors wake an idle node", n)
	}
	wantContents(t, s, want)
}

func TestEachStartOfASmallDatabaseDoesNotLeaveATableForEver(t *testing.T) {
	dir := t.TempDir()
	for n := range 3 * freshTablesMax {
		s := open(t, dir)
		commit(t, s, crdt.KV{Key: "n/boots", Value: fmt.Append(nil, n)})
		testenv.Eventually(t, "the tables are merged", func() error {
			tables := filesOf(t, dir, ".sst")
			return testenv.Unless(len(tables) <= freshTablesMax, tables)
		})
		closeStore(t, s)
	}
}

func TestADatabaseThatGrowsLargeGetsCompactors(t *testing.T) {
	dir, want := t.TempDir(), map[string]string{}
	s := open(t, dir)
	writeValues(t, s, flattenBytes>>20+12, 1<<20, want)
	testenv.Eventually(t, "it is opened again", func() error { return testenv.Unless(compactors(s) > 0, "without compactors") })
	writeValues(t, s, 4, 1<<20, want)
	wantContents(t, s, want)
	closeStore(t, s)
	if s = open(t, dir); compactors(s) == 0 {
		t.Error("it starts without compactors")
	}
	wantContents(t, s, want)
}
