package badger

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holon/crdt"
)

// TestLetGoLosesNothing lets go of pages of tables, of logs and of what is not on
// disk yet, beside a store whose directory begins with the same name.
func TestLetGoLosesNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	want := map[string]string{}
	fill := func(s *Store, round int) {
		for i := range 100 {
			kv := crdt.KV{Key: fmt.Sprintf("r/%d/%d", round, i), Value: []byte(strings.Repeat(fmt.Sprint(i), 10_000))}
			want[kv.Key] = string(kv.Value)
			commit(t, s, kv)
		}
	}
	s := open(t, dir)
	fill(s, 0)
	closeStore(t, s) // now there are tables
	s = open(t, dir)
	beside := open(t, dir+"2")
	fill(s, 1)
	own, others := s.letGo(), beside.letGo()
	wantContents(t, s, want)
	if own == 0 || others == 0 {
		t.Errorf("%d bytes of the store are mapped, %d of the one beside it", own, others)
	}
	fill(s, 2)
	s.letGo()
	closeStore(t, s)
	if again := s.letGo(); again != 0 {
		t.Errorf("%d bytes of a closed store are mapped", again)
	}
	wantContents(t, open(t, dir), want)
}

// TestLogsAreNotReadAhead looks at the first write-ahead log, and at one that Badger opens when that is full.
func TestLogsAreNotReadAhead(t *testing.T) {
	s := open(t, filepath.Join(t.TempDir(), "readahead"))
	for _, number := range []uint64{1, 2} {
		for s.names.next[memName] <= number {
			commit(t, s, crdt.KV{Key: "r/a", Value: make([]byte, inlineBytes/2)})
		}
		smaps, err := os.ReadFile("/proc/self/smaps")
		if err != nil {
			t.Fatal(err)
		}
		flags := regexp.MustCompile(`/readahead/` + fmt.Sprintf(memName, number) + `\n(?s:.*?)VmFlags:(.*)`).FindStringSubmatch(string(smaps))
		if flags == nil || !strings.Contains(flags[1], " rr") {
			t.Errorf("log %d is not mapped for random access: %q", number, flags)
		}
	}
}
