package guard

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// rereadEvery bounds how long it takes to notice a deadline that was moved down.
const rereadEvery = 500 * time.Millisecond

// Killed is the line in the log of a container that its guard has ended.
const Killed = "holon: the program was killed because its lease ended"

// A Watch follows one lease file. It keeps the file open, so that it needs no descriptor when it matters.
type Watch struct{ file *os.File }

// Open starts to watch the lease file at a path of the host. It refuses one of another boot.
func Open(path string) (*Watch, error) {
	boot, err := bootID()
	if err != nil {
		return nil, notStarted(err)
	}
	w, err := open(path)
	if err != nil {
		return nil, err
	}
	r, err := read(w.file)
	if err == nil && r.boot != boot { // so is that of a removed lease
		err = errEnded
	}
	if err != nil {
		return nil, errors.Join(notStarted(err), w.Close())
	}
	return w, nil
}

func open(path string) (*Watch, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, notStarted(err)
	}
	return &Watch{f}, nil
}

// Close ends the watch.
func (w *Watch) Close() error { return w.file.Close() }

var errEnded = errors.New("its lease has ended")

func notStarted(err error) error {
	if !errors.Is(err, errEnded) {
		err = fmt.Errorf("its lease cannot be read: %w", err)
	}
	return fmt.Errorf("the program was not started because %w; it runs again once a node has a new lease", err)
}

// Gate says why no program may start now. Ask it last before the start: whatever comes between may take any time.
func (w *Watch) Gate() error {
	r, err := read(w.file)
	if err == nil && Now() >= r.Until {
		err = errEnded
	}
	if err != nil {
		return notStarted(err)
	}
	return nil
}

// Wait returns when the deadline has passed. While the file cannot be read, the last deadline holds.
//
// It sleeps in the kernel: Go's timers stand still while the machine is suspended, and they would need a second thread to be
// scheduled in a container that may have used up its CPU.
func (w *Watch) Wait() {
	var until time.Duration
	for {
		now := Now() // before the read, so that a renewal that came in time counts
		if r, err := read(w.file); err == nil {
			until = r.Until
		}
		if now >= until {
			return
		}
		wake := unix.NsecToTimespec(int64(now + min(until-now, rereadEvery)))
		if err := unix.ClockNanosleep(unix.CLOCK_BOOTTIME, unix.TIMER_ABSTIME, &wake, nil); err != nil && !errors.Is(err, unix.EINTR) {
			time.Sleep(readPause) // a seccomp profile may forbid the call
		}
	}
}
