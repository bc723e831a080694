//go:build remote

package podman

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// conmon before 2.1.13 reports an OOM kill by creating the file "oom" in its working directory, which is the Podman
// service's: "/" under systemd. Podman 4.3 looks elsewhere. So holon asks the kernel, and removes the file.

const (
	kernelRecordBytesMax = 8 << 10 // a shorter buffer is refused
	kernelRecordsMax     = 1 << 18 // more than the log holds, unless it fills faster than it is read
)

// oomKilled reports whether the kernel killed a process of a container that has failed on this host. The answer is kept
// beside its message, because the kernel's log wraps around and ends with a reboot.
func (r *Runtime) oomKilled(a *attempt) bool {
	mark := r.cfg.oomFile(a.run(), a.Labels[labelContainer], a.number)
	if _, err := os.Lstat(mark); err == nil {
		return true
	}
	if !kernelLogged(func(record []byte) bool { return tellsOfOOMKill(record, a.ID) }) {
		return false
	}
	if err := os.WriteFile(mark, nil, 0o600); err != nil {
		r.cfg.Logger.Warn("cannot record that a container ran out of memory", "container", first(a.Names), "err", err)
	}
	return true
}

// tellsOfOOMKill reads the kernel's summary of a kill, which names the victim's cgroup. Podman names that after the container.
// That works with both versions of cgroups, whereas a pod's memory.events cannot tell its containers apart.
func tellsOfOOMKill(record []byte, container string) bool {
	_, summary, _ := bytes.Cut(record, []byte(";oom-kill:"))
	_, group, _ := bytes.Cut(summary, []byte(",task_memcg="))
	group, _, _ = bytes.Cut(group, []byte(",task="))
	return bytes.Contains(group, []byte(container))
}

// kernelLogged is false, too, for a user who may not read the log.
func kernelLogged(match func(record []byte) bool) bool {
	fd, err := unix.Open("/dev/kmsg", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0) // an os.File would wait at the end
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	record := make([]byte, kernelRecordBytesMax)
	for range kernelRecordsMax {
		switch n, err := unix.Read(fd, record); {
		case errors.Is(err, unix.EPIPE), errors.Is(err, unix.EINTR): // EPIPE: some were overwritten
		case err != nil || n == 0:
			return false
		case match(record[:n]):
			return true
		}
	}
	return false
}

// removeOOMFile removes what a conmon has left in the directory that they share, while one of them has been running.
func removeOOMFile(conmon int, since time.Time) {
	path := fmt.Sprintf("/proc/%d/cwd/oom", conmon)
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && info.Size() == 0 && info.ModTime().After(since) {
		_ = os.Remove(path) // the next listing tries again
	}
}
