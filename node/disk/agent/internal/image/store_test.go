package image

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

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
	// Both wait here, so that neither has looked at the disk before the other begins.
	turn, err := os.Create(s.dir(lockName))
	must(t, err)
	defer turn.Close()
	var lock unix.Stat_t
	must(t, errors.Join(unix.Flock(int(turn.Fd()), unix.LOCK_SH), unix.Fstat(int(turn.Fd()), &lock)))
	var made atomic.Int32
	var drafts sync.WaitGroup
	for range 2 {
		drafts.Go(func() {
			if _, err := s.Draft(".new-", "v", each, nil); err == nil {
				made.Add(1)
			} else if !errors.Is(err, unix.ENOSPC) {
				t.Error(err)
			}
		})
	}
	waiter := regexp.MustCompile(fmt.Sprintf(`-> FLOCK .* %02x:%02x:%d `, unix.Major(lock.Dev), unix.Minor(lock.Dev), lock.Ino))
	testenv.Within(t, time.Minute, "that both wait for their turn", func() error {
		locks, _ := os.ReadFile("/proc/locks")
		return testenv.Unless(len(waiter.FindAll(locks, -1)) >= 2, string(locks))
	})
	must(t, unix.Flock(int(turn.Fd()), unix.LOCK_UN))
	if drafts.Wait(); made.Load() != 1 || s.available() < reserve.Tight(total) {
		t.Errorf("%d images have left %d MiB", made.Load(), s.available()>>20)
	}
}
