package tree

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// helperVerb is the only argument of a helper. Its socket and its program follow the standard streams.
const (
	helperVerb    = "volume-helper"
	helperSocket  = 3
	helperProgram = 4
)

// canBeHelper is set once, before any goroutine runs.
var canBeHelper bool

// RunHelper must be called first in main by a program that is to handle the files of subordinate IDs without root.
// If this process was started as a helper for that, RunHelper serves its parent and exits.
func RunHelper() {
	canBeHelper = true
	if len(os.Args) == 2 && os.Args[1] == helperVerb {
		if err := serveCalls(newChannel(helperSocket)); err != nil {
			fmt.Fprintln(os.Stderr, "holon starts this command itself:", err)
			os.Exit(1)
		}
		os.Exit(0)
	}
}

// A helper is this program again, as root of a user namespace with the same IDs as rootless Podman's.
// It exits when its socket is closed, and so also with its parent.
type helper struct {
	*channel
	process    *exec.Cmd
	reaper     sync.WaitGroup
	uids, gids []idRange
}

type idRange struct{ first, count uint32 }

func startHelper() (*helper, error) {
	if !canBeHelper {
		return nil, errors.New("this program cannot start a helper")
	}
	program, err := os.Open("/proc/self/exe") // its path may lead to another version by now
	if err != nil {
		return nil, err
	}
	defer program.Close()
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	theirs := os.NewFile(uintptr(ends[1]), "helper")
	var said bytes.Buffer
	h := &helper{channel: newChannel(ends[0]), process: exec.Command("unshare", "--map-auto", "--map-root-user", procPath(helperProgram), helperVerb)}
	h.process.ExtraFiles, h.process.Stderr = []*os.File{theirs, program}, &said
	// A Ctrl-C is for the parent, which may want to finish first.
	h.process.SysProcAttr = &unix.SysProcAttr{Setpgid: true}
	err = errors.Join(h.process.Start(), theirs.Close())
	if h.process.Process != nil {
		h.reaper.Go(h.endLeftovers)
	}
	if err == nil {
		err = h.readRanges()
	}
	if err != nil {
		if h.stop(); said.Len() > 0 {
			err = errors.New(strings.TrimSpace(said.String()))
		}
		return nil, err
	}
	return h, nil
}

// endLeftovers kills the helper's process group once the helper has exited. Where the kernel refuses a namespace, unshare leaves a child
// behind that holds the socket, and the helper would seem to be starting for ever.
func (h *helper) endLeftovers() {
	pid := h.process.Process.Pid
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) // until stop reaps it, its ID is not reused
	}
	if err == nil {
		_ = unix.Kill(-pid, unix.SIGKILL) // usually nobody is left
	}
}

// readRanges waits until the helper is ready, and learns the host's IDs that it has.
func (h *helper) readRanges() error {
	if _, err := h.in.next(); err != nil {
		return err
	}
	for name, ranges := range map[string]*[]idRange{"uid_map": &h.uids, "gid_map": &h.gids} {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", h.process.Process.Pid, name))
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(text)) {
			var inside uint32
			var r idRange
			if _, err := fmt.Sscan(line, &inside, &r.first, &r.count); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			*ranges = append(*ranges, r)
		}
	}
	return nil
}

// covers reports whether the helper has an owner of the host.
func (h *helper) covers(uid, gid uint32) bool {
	has := func(ranges []idRange, id uint32) bool {
		return slices.ContainsFunc(ranges, func(r idRange) bool { return id >= r.first && id-r.first < r.count })
	}
	return has(h.uids, uid) && has(h.gids, gid)
}

func (h *helper) stop() {
	unix.Close(h.fd)
	h.reaper.Wait()
	_ = h.process.Wait() // a helper that failed has failed a call
}
