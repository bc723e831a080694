// Package holder keeps descriptors open while the process that uses them is replaced.
//
// That process has a spare: a shell that has inherited them, and waits for the end of a pipe. When the process is gone, the shell
// runs the program again until that exits with 0. The successor gets a spare of its own, and ends the shell. A file names the one
// shell that counts, so a kill at any moment leaves exactly one successor, which has every descriptor that Hold has returned for.
//
// All these processes form one process group, and share a lock that keeps a second such family away.
package holder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	lockName  = "family"
	spareName = "spare"

	// What a successor is told. The shell gets its command this way too, so that nobody who kills by a pattern hits both.
	shellEnv   = "HOLON_HOLDER"
	namesEnv   = "HOLON_HELD"
	dirEnv     = "HOLON_HOLDER_DIR"
	programEnv = "HOLON_HOLDER_PROGRAM"
	verbEnv    = "HOLON_HOLDER_VERB"
	argEnv     = "HOLON_HOLDER_ARG"
	script     = `read -r _; export HOLON_HOLDER=$$
until "$HOLON_HOLDER_PROGRAM" "$HOLON_HOLDER_VERB" "$HOLON_HOLDER_ARG" || ! test -d "$HOLON_HOLDER_DIR"; do sleep 0.2; done`

	lockFD = 3 // the held descriptors follow

	retryPause = time.Second
	killPoll   = 5 * time.Millisecond
)

// Command is what starts a successor.
type Command struct{ Program, Verb, Arg string }

// Holder is a process's side of all this. It is safe for concurrent use.
type Holder struct {
	dir  string
	lock *os.File

	mu      sync.Mutex
	command Command
	files   map[string]*os.File
	spare   *spare
	parent  int // the shell that has started this process, until it is ended
}

type spare struct {
	process *os.Process
	pipe    *os.File
}

// ErrTaken says that another process is in charge. This one is to exit with 0.
var ErrTaken = errors.New("another process is in charge")

// Take makes this process the one in charge of a directory. It must be called before any other process is started.
func Take(dir string) (*Holder, error) {
	h := &Holder{dir: dir, files: map[string]*os.File{}}
	shell := os.Getenv(shellEnv)
	if shell == "" {
		return h, h.found()
	}
	if counts, err := os.Readlink(filepath.Join(dir, spareName)); errors.Is(err, fs.ErrNotExist) || err == nil && counts != shell {
		return nil, ErrTaken
	} else if err != nil {
		return nil, err
	}
	inherit := func(fd int, name string) *os.File {
		unix.CloseOnExec(fd)
		return os.NewFile(uintptr(fd), name)
	}
	h.lock = inherit(lockFD, lockName)
	for i, name := range strings.Fields(os.Getenv(namesEnv)) {
		h.files[name] = inherit(lockFD+1+i, name)
	}
	h.parent, _ = strconv.Atoi(shell) // it is the name of the link
	return h, nil
}

// found begins a family. The length of the locked range is the number of its group, so that nobody can read one without the other.
func (h *Holder) found() (err error) {
	if unix.Getpgrp() != os.Getpid() {
		if _, err := unix.Setsid(); err != nil {
			return err
		}
	}
	if h.lock, err = os.OpenFile(filepath.Join(h.dir, lockName), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return err
	}
	err = unix.FcntlFlock(h.lock.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK, Len: int64(os.Getpid())})
	if errors.Is(err, unix.EAGAIN) {
		return ErrTaken
	}
	return err
}

// Inherited returns the descriptor that a predecessor held under a name, or nil.
func (h *Holder) Inherited(name string) *os.File {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.files[name]
}

// Follow says what the successor is to be. From its first call on there is a spare.
func (h *Holder) Follow(c Command) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c == h.command && h.spare != nil {
		return nil
	}
	h.command = c
	return h.replace()
}

// Hold keeps a descriptor under a name without spaces. Release closes it, also after an error.
func (h *Holder) Hold(name string, f *os.File) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.files[name] = f
	return h.replace()
}

// Release closes a descriptor that is of no more use. A successor may still inherit it.
func (h *Holder) Release(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.files[name].Close()
	delete(h.files, name)
}

func (h *Holder) replace() error {
	next, err := h.spawn()
	if err != nil {
		return fmt.Errorf("start the shell that keeps volumes mounted during a restart: %w", err)
	}
	link := filepath.Join(h.dir, spareName)
	os.Remove(link + ".new")
	if err = os.Symlink(strconv.Itoa(next.process.Pid), link+".new"); err == nil {
		err = os.Rename(link+".new", link)
	}
	if err != nil {
		_ = next.process.Kill()
		return err
	}
	if h.spare != nil {
		_ = h.spare.process.Kill() // it may have died
	}
	if h.parent != 0 && h.parent == os.Getppid() {
		_ = unix.Kill(h.parent, unix.SIGKILL)
	}
	h.spare, h.parent = next, 0
	return nil
}

func (h *Holder) spawn() (*spare, error) {
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	names := slices.Sorted(maps.Keys(h.files))
	c := exec.Command("/bin/sh", "-c", script, "holon-holder")
	c.Env = append(os.Environ(), namesEnv+"="+strings.Join(names, " "), dirEnv+"="+h.dir,
		programEnv+"="+h.command.Program, verbEnv+"="+h.command.Verb, argEnv+"="+h.command.Arg)
	c.Stdin, c.Stdout, c.Stderr, c.ExtraFiles = theirs, os.Stdout, os.Stderr, []*os.File{h.lock}
	for _, name := range names {
		c.ExtraFiles = append(c.ExtraFiles, h.files[name])
	}
	if err := c.Start(); err != nil {
		ours.Close()
		return nil, err
	}
	s := &spare{c.Process, ours}
	go func() { // ends with the shell, once that has been replaced
		_ = c.Wait()
		ours.Close()
		for !h.mend(s) {
			time.Sleep(retryPause)
		}
	}()
	return s, nil
}

// mend replaces a spare that has died.
func (h *Holder) mend(dead *spare) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.spare != dead || h.replace() == nil
}

// group is the process group of a directory's family; 0 if there is none.
func group(dir string) (int, error) {
	f, err := os.Open(filepath.Join(dir, lockName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_RDLCK, Len: 1}
	if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &lock); err != nil || lock.Type == unix.F_UNLCK {
		return 0, err
	}
	return int(lock.Len), nil
}

// Present reports whether a process is in charge of a directory, or is about to be, or may be.
func Present(dir string) bool {
	id, err := group(dir)
	return id != 0 || err != nil
}

// Kill ends the family of a directory, and so closes all its descriptors.
func Kill(ctx context.Context, dir string) error {
	for {
		id, err := group(dir)
		if id <= 1 {
			return err
		}
		if err := unix.Kill(-id, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the processes of group %d do not end: %w", id, ctx.Err())
		case <-time.After(killPoll):
		}
	}
}
