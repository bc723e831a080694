// Package proc finds, signals and waits for the processes of a Linux host, by /proc, pidfds and control groups.
package proc

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// KillTimeout is how long a killed process may take to be gone.
const KillTimeout = 5 * time.Second

// ID names one process for ever: a PID and the start time that the
// kernel gave it (proc(5), field 22 of stat, in clock ticks since boot).
type ID struct {
	PID   int
	Start uint64
}

// Stat is what we need of /proc/PID/stat.
type Stat struct {
	ID
	State   byte
	Parent  int
	session int
	// Clock ticks that it has computed for, and those of its children that it waited for.
	Own, Waited uint64
}

func readStat(pid int) (Stat, error) {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return Stat{}, err
	}
	// The name in parentheses may hold anything, parentheses too.
	fields := bytes.Fields(data[bytes.LastIndexByte(data, ')')+1:])
	if len(fields) < 20 {
		return Stat{}, fmt.Errorf("/proc/%d/stat: %q", pid, data)
	}
	parent, err1 := strconv.Atoi(string(fields[1]))
	session, err2 := strconv.Atoi(string(fields[3]))
	start, err3 := strconv.ParseUint(string(fields[19]), 10, 64)
	own, err4 := addTicks(fields[11:13])
	waited, err5 := addTicks(fields[13:15])
	return Stat{
		ID: ID{pid, start}, State: fields[0][0], Parent: parent, session: session, Own: own, Waited: waited,
	}, errors.Join(err1, err2, err3, err4, err5)
}

// addTicks adds time in user mode and in the kernel.
func addTicks(fields [][]byte) (sum uint64, err error) {
	for _, f := range fields {
		n, failed := strconv.ParseUint(string(f), 10, 64)
		sum, err = sum+n, errors.Join(err, failed)
	}
	return sum, err
}

// Identify returns the identity of a process that is known to live.
func Identify(pid int) (ID, error) {
	s, err := readStat(pid)
	return s.ID, err
}

// Open returns a pidfd of the process, or an error if it is gone, also when
// its PID is in use again.
func (p ID) Open() (int, error) {
	if p.PID <= 0 {
		return -1, unix.ESRCH
	}
	fd, err := unix.PidfdOpen(p.PID, 0)
	if err != nil {
		return -1, err
	}
	// The pidfd pins the process, so a start time read after it is its own.
	if now, err := Identify(p.PID); err != nil || now.Start != p.Start {
		unix.Close(fd)
		return -1, unix.ESRCH
	}
	return fd, nil
}

// Signal sends sig, if the process is still there.
func (p ID) Signal(sig unix.Signal) error {
	fd, err := p.Open()
	if err != nil {
		return ignoreGone(err)
	}
	defer unix.Close(fd)
	return ignoreGone(unix.PidfdSendSignal(fd, sig, nil, 0))
}

func ignoreGone(err error) error {
	if errors.Is(err, unix.ESRCH) {
		return nil
	}
	return err
}

// Alive reports whether the process runs; a zombie does not.
func (p ID) Alive() bool {
	s, err := readStat(p.PID)
	return err == nil && s.Start == p.Start && s.State != 'Z' && s.State != 'X'
}

// AwaitGone waits until the process has ended, at most timeout.
func (p ID) AwaitGone(timeout time.Duration) bool {
	fd, err := p.Open()
	if err != nil {
		return true
	}
	defer unix.Close(fd)
	deadline := time.Now().Add(timeout)
	for {
		left := time.Until(deadline)
		if left < 0 {
			return false
		}
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(left.Milliseconds())+1)
		if n > 0 || (err != nil && !errors.Is(err, unix.EINTR)) {
			return true
		}
	}
}

// Each calls visit for every process of the host.
func Each(visit func(Stat)) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if s, err := readStat(pid); err == nil {
			visit(s)
		}
	}
}

// KillSession kills every process of a session.
func KillSession(session int) {
	Each(func(s Stat) {
		if s.session == session && s.State != 'Z' {
			_ = s.Signal(unix.SIGKILL)
		}
	})
}

// KillChildren kills every child of pid and reports how many there were.
func KillChildren(pid int) int {
	n := 0
	Each(func(s Stat) {
		if s.Parent == pid && s.State != 'Z' {
			_ = s.Signal(unix.SIGKILL)
			n++
		}
	})
	return n
}

// Name returns the name of a process for a sentence.
func Name(pid int) string {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	if err != nil {
		return "?"
	}
	return strings.TrimSpace(string(name))
}

// SocketOwner returns the PID that has the socket inode open, or 0.
func SocketOwner(inode string) int {
	want := "socket:[" + inode + "]"
	owner := 0
	Each(func(s Stat) {
		if owner != 0 {
			return
		}
		dir := fmt.Sprintf("/proc/%d/fd", s.PID)
		entries, err := os.ReadDir(dir)
		if errors.Is(err, fs.ErrPermission) {
			return
		}
		for _, e := range entries {
			if link, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil && link == want {
				owner = s.PID
				return
			}
		}
	})
	return owner
}

// ExitCode is as in a shell: 128 plus the number of the signal, if one ended the process.
func ExitCode(status unix.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}
