package agent

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// overlap is how long the former agent goes on listening once new connections come to this one. Closing a listener
// resets the connections that it has not accepted yet.
const overlap = 500 * time.Millisecond

// freshSocket is where an agent listens until it takes over. The name is no longer: the kernel bounds the path.
func freshSocket(socket string) string {
	return strings.TrimSuffix(socket, filepath.Ext(socket)) + ".new"
}

// control is the socket at which an agent hears from its daemon. A former agent closes its ports as soon as it
// loses the socket's path, so this one takes the path only once it has those ports too.
type control struct {
	*net.UnixListener
	path string
	file os.FileInfo

	once    sync.Once
	decided chan struct{}
	err     error // once decided: why it has not taken over
}

func listenControl(path string) (*control, error) {
	fresh := freshSocket(path)
	if err := os.Remove(fresh); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: fresh, Net: "unix"})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false)
	c := &control{UnixListener: l, path: path, decided: make(chan struct{})}
	if err = os.Chmod(fresh, 0o600); err == nil {
		c.file, err = os.Stat(fresh)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if former, err := net.Dial("unix", path); err == nil {
		_ = former.Close()
	} else {
		c.takeOver(0)
	}
	return c, nil
}

// takeOver moves the socket to its path. Only the first call does anything.
func (c *control) takeOver(after time.Duration) {
	c.once.Do(func() {
		time.Sleep(after)
		c.err = os.Rename(freshSocket(c.path), c.path)
		close(c.decided)
	})
}

// await returns nil once the agent has taken over. If no daemon tells it anything, the former one stays in charge.
func (c *control) await(ctx context.Context) error {
	select {
	case <-c.decided:
	case <-ctx.Done():
	case <-time.After(startTimeout + applyTimeout):
	}
	c.once.Do(func() { c.err = errors.New("no daemon told it what to serve, so the former network agent goes on") })
	return c.err
}

// inCharge is false as soon as another agent has begun to take over. The order matters: that one moves its socket from the
// fresh path to this one's.
func (c *control) inCharge() bool {
	if next, err := net.Dial("unix", freshSocket(c.path)); err == nil {
		_ = next.Close()
		return false
	}
	now, err := os.Stat(c.path)
	return err == nil && os.SameFile(c.file, now)
}
