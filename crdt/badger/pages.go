package badger

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Badger maps its tables, so what was read of them counts as memory of the
// process: after a boot or some compactions that is the whole database, of which
// nothing is read again for long. So these pages are given back.

// letGoEvery is how often that is done, if the store was used meanwhile.
const letGoEvery = 10 * time.Second

// letGo gives back the pages of the store's mapped files. Pages that were not
// written out yet stay.
//
// A file may be unmapped between the look at the maps and the call, and something
// else mapped in its place: MADV_PAGEOUT loses nothing then either, as
// MADV_DONTNEED would.
//
// It says how much was mapped; nothing depends on it.
func (s *Store) letGo() (mapped uint64) { return advise(s.dir, "", unix.MADV_PAGEOUT) }

// stopReadahead turns off readahead in the write-ahead logs of a directory. Readahead fills the page cache with ever larger
// folios, and a write through a map dirties a whole folio: a commit of 500 bytes would write hundreds of kilobytes to the disk.
func stopReadahead(dir string) { advise(dir, filepath.Ext(memName), unix.MADV_RANDOM) }

// advise gives the kernel advice on the mapped files of a directory whose names end in suffix, and returns the size of
// their maps. The kernel may know better.
func advise(dir, suffix string, advice uintptr) (mapped uint64) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return 0
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return 0
	}
	maps, err := os.ReadFile("/proc/self/maps") // proc(5)
	if err != nil {
		return 0
	}
	for line := range bytes.Lines(maps) {
		if !bytes.Contains(line, []byte(" "+dir+"/")) || !bytes.HasSuffix(line, []byte(suffix+"\n")) {
			continue
		}
		span, _, _ := bytes.Cut(line, []byte(" "))
		from, to, _ := bytes.Cut(span, []byte("-"))
		begin, err1 := strconv.ParseUint(string(from), 16, 64)
		end, err2 := strconv.ParseUint(string(to), 16, 64)
		if err1 == nil && err2 == nil {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, uintptr(begin), uintptr(end-begin), advice)
			mapped += end - begin
		}
	}
	return mapped
}
