package shim

import (
	"fmt"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Identity is as whom a program runs and what it can never do. The zero value is the
// daemon's own.
type Identity struct {
	User, Group *uint32  `json:",omitempty"`
	Groups      []uint32 `json:",omitempty"`
	NoNewPrivs  bool     `json:",omitempty"`
	Dropped     []uint8  `json:",omitempty"` // capabilities that it cannot get
	OOMScoreAdj int      `json:",omitempty"` // 0: the shim's
}

// CapabilityNames are Linux' capabilities by number.
var CapabilityNames = strings.Fields(`CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE
	NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN
	SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG
	WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE`)

// Own gives the user its own directory.
func (id *Identity) Own(dir string) error {
	if id.User == nil {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.Chown(dir, int(*id.User), int(id.group()))
}

func (id *Identity) group() uint32 {
	if id.Group != nil {
		return *id.Group
	}
	return 0 // what a container has whose image does not say
}

// other reports whether a program runs as somebody else than its shim.
func (id *Identity) other() bool { return id.User != nil || id.Group != nil || len(id.Groups) > 0 }

func (id *Identity) user() uint32 {
	if id.User != nil {
		return *id.User
	}
	return 0
}

// prepare makes the calling, locked thread and attr those of a program that is to be
// started. The shim itself goes to the working directory, which the program's user may
// have no way to.
func (id *Identity) prepare(attr *os.ProcAttr, dir string) error {
	if err := id.limit(); err != nil {
		return err
	}
	if !id.other() {
		return nil
	}
	attr.Sys.Credential = &syscall.Credential{Uid: id.user(), Gid: id.group(), Groups: id.Groups}
	attr.Dir = ""
	return unix.Chdir(dir)
}

// rank gives this process the program's oom_score_adj, for it to inherit, until restore is called. A score that only
// CAP_SYS_RESOURCE may set is left out.
func (id *Identity) rank() (restore func()) {
	const path = "/proc/self/oom_score_adj"
	own, err := os.ReadFile(path)
	if err != nil || id.OOMScoreAdj == 0 || os.WriteFile(path, fmt.Append(nil, id.OOMScoreAdj), 0) != nil {
		return func() {}
	}
	return func() { _ = os.WriteFile(path, own, 0) } // at worst, the shim is as likely to be killed as its program
}

// limit takes from the calling thread what nothing below it can get back.
func (id *Identity) limit() error {
	for _, number := range id.Dropped {
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, uintptr(number), 0, 0, 0); err != nil && err != unix.EINVAL { // an older kernel has fewer
			return fmt.Errorf("drop capability %s: %w", CapabilityNames[number], err)
		}
	}
	if id.NoNewPrivs {
		if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
			return fmt.Errorf("give up new privileges: %w", err)
		}
	}
	return nil
}

// become makes this process, of which the calling thread is locked, what a program of
// the container is.
func (id *Identity) become(dir string) error {
	id.rank()
	if err := unix.Chdir(dir); err != nil {
		return err
	}
	if err := id.limit(); err != nil {
		return err
	}
	if !id.other() {
		return nil
	}
	groups := make([]int, len(id.Groups))
	for i, g := range id.Groups {
		groups[i] = int(g)
	}
	if err := unix.Setgroups(groups); err != nil {
		return fmt.Errorf("join the pod's groups: %w", err)
	}
	if err := unix.Setresgid(int(id.group()), int(id.group()), int(id.group())); err != nil {
		return fmt.Errorf("join the container's group: %w", err)
	}
	if err := unix.Setresuid(int(id.user()), int(id.user()), int(id.user())); err != nil {
		return fmt.Errorf("become the container's user: %w", err)
	}
	return nil
}
