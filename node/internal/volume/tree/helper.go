package tree

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"holon/internal/userns"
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
	process    *userns.Process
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
	process, err := userns.Start([]*os.File{theirs, program}, procPath(helperProgram), helperVerb)
	if err != nil {
		return nil, errors.Join(err, theirs.Close(), unix.Close(ends[0]))
	}
	h := &helper{channel: newChannel(ends[0]), process: process}
	if err := errors.Join(theirs.Close(), h.readRanges()); err != nil {
		unix.Close(h.fd)
		return nil, cmp.Or(process.Wait(), err)
	}
	return h, nil
}

// readRanges waits until the helper is ready, and learns the host's IDs that it has.
func (h *helper) readRanges() error {
	if _, err := h.in.next(); err != nil {
		return err
	}
	for name, ranges := range map[string]*[]idRange{"uid_map": &h.uids, "gid_map": &h.gids} {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", h.process.Pid(), name))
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
	_ = h.process.Wait() // a helper that failed has failed a call
}
