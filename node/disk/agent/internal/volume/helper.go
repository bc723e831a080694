package volume

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"

	"holon/node/disk/agent/internal/ext4"
)

// A helper is this program again, for one call of package ext4. It has its volume's lock, so that a successor of the process that
// started it can wait for it.
const (
	mountOp   = "mount"
	growOp    = "grow"
	unmountOp = "unmount"
	dropOp    = "drop"

	helperFile = "/proc/self/fd/4" // after the lock
)

// Help is a helper. It prints why the file system is smaller than its image, if it is.
func Help(op, point string) (err error) {
	var short error
	switch op {
	case mountOp:
		short, err = ext4.Mount(helperFile, point)
	case growOp:
		short = ext4.Grow(point)
	case unmountOp:
		err = ext4.Unmount(point)
	case dropOp:
		err = ext4.Drop(point)
	default:
		err = errors.New("holon starts this command itself")
	}
	if short != nil {
		fmt.Print(short)
	}
	return err
}

// awaitHelper returns the lock once no helper has it.
func (m *mount) awaitHelper() (*os.File, error) {
	lock, err := os.OpenFile(m.cfg.path(helperName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	for {
		if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err == nil {
			return lock, nil
		} else if !errors.Is(err, unix.EINTR) {
			lock.Close()
			return nil, err
		}
	}
}

// help runs a helper, and returns what it has printed.
func (m *mount) help(op string, files ...*os.File) (string, error) {
	lock, err := m.awaitHelper()
	if err != nil {
		return "", err
	}
	defer lock.Close()
	var said, complaint bytes.Buffer
	c := exec.Command("/proc/self/exe", m.cfg.Verb, op, m.cfg.Point) // its path may lead to another version by now
	c.Args[0], c.Stdout, c.Stderr, c.ExtraFiles = "holon-helper", &said, &complaint, append([]*os.File{lock}, files...)
	if err = c.Run(); err != nil && complaint.Len() > 0 {
		err = fmt.Errorf("%.400s", strings.TrimSpace(complaint.String()))
	}
	return said.String(), err
}
