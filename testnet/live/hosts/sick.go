package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	iocFreeze = 0xc0045877 // FIFREEZE
	iocThaw   = 0xc0045878 // FITHAW
)

// HangDisk has all writes to the host's disk wait, or with false go on.
func (h *Host) HangDisk(hangs bool) error {
	if h.disk == nil {
		return fmt.Errorf("%s has no power, or no disk of its own", h.Name)
	}
	if hangs {
		return os.NewSyscallError("freeze the disk", unix.IoctlSetInt(int(h.disk.Fd()), iocFreeze, 0))
	}
	return os.NewSyscallError("thaw the disk", unix.IoctlSetInt(int(h.disk.Fd()), iocThaw, 0))
}

// HangPodman suspends the Podman service, or with false lets it go on.
func (h *Host) HangPodman(hangs bool) error {
	switch {
	case !h.podman.running():
		return fmt.Errorf("the Podman of %s does not run", h.Name)
	case hangs:
		return h.podman.self.Signal(unix.SIGSTOP)
	}
	return h.podman.outer.Signal(unix.SIGCONT) // see Resume
}

// wakeAll ends what would keep the processes of a host from dying, as the end of its kernel would. Mostly nothing does, and then these
// calls fail.
func (h *Host) wakeAll() {
	_, _ = h.HangDisk(false), h.HangPodman(false)
	pods, _ := h.cgroups()
	for _, pod := range pods {
		frozen, _ := filepath.Glob(filepath.Join(pod, "*", "freezer.state"))
		for _, file := range frozen {
			_ = os.WriteFile(file, []byte("THAWED"), 0)
		}
	}
}

// SignalDisk signals the host's processes of `holon disk`, and returns how many there are.
func (h *Host) SignalDisk(signal unix.Signal) (found int, err error) {
	return h.SignalProcess("disk", signal)
}

// SignalProcess signals the host's processes that have a verb as their first argument, and returns how many there are.
func (h *Host) SignalProcess(verb string, signal unix.Signal) (found int, err error) {
	all, err := processes(h)
	for _, e := range all[h] {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", e.pid)) // empty: it ends
		if args := strings.Split(string(line), "\x00"); len(args) > 1 && args[1] == verb && unix.Kill(e.pid, signal) == nil {
			found++
		}
	}
	return found, err
}
