package image

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"holon/node/internal/lib/reserve"
	"holon/testnet/testenv"
)

func TestImagesAtOnceLeaveTheReserve(t *testing.T) {
	testenv.Need(t, testenv.Mounts)
	const total, each = 100 << 20, 46 << 20 // two would fit, and leave less than the mark of a tight disk
	dir := t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", total)))
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	s := Store(dir)
	var made atomic.Int32
	var drafts sync.WaitGroup
	for range 4 {
		drafts.Go(func() {
			if _, err := s.Draft(".new-", "v", each, nil); err == nil {
				made.Add(1)
			} else if !errors.Is(err, unix.ENOSPC) {
				t.Error(err)
			}
		})
	}
	if drafts.Wait(); made.Load() != 1 || s.available() < reserve.Tight(total) {
		t.Errorf("%d images have left %d MiB", made.Load(), s.available()>>20)
	}
}
