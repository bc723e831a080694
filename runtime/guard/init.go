package guard

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	goruntime "runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// MountPath is where a container has its lease file. /dev can take a mount point even if the root is read-only.
const MountPath = "/dev/holon-lease"

// YieldEnv, if set for Init, gives the program the lowest priority. It is for containers with a CPU limit, where a program with many
// busy threads would leave its guard waiting for seconds. Priorities count only within a control group, so others gain nothing.
const YieldEnv = "HOLON_GUARD_YIELD"

const lowestPriority = 19

// Exit codes as in POSIX shells.
const (
	codeNotExecutable = 126
	codeNotFound      = 127
	codeSignal        = 128
	codeKilled        = codeSignal + int(unix.SIGKILL)
)

const (
	signalsWaitingMax = 64
	// lastWordsTimeout bounds the wait for a log that nobody empties.
	lastWordsTimeout = 100 * time.Millisecond
)

// Program is a static executable that calls Init. Path may install it first.
type Program interface{ Path() string }

// IsInit reports whether Podman has started this program, with these arguments, as the init of a container.
func IsInit(argv []string) bool {
	return len(argv) > 1 && (argv[0] == "/run/podman-init" || argv[0] == "/dev/init") && argv[1] == "--"
}

// Init is the first process of a container. It runs the command in argv, for which IsInit is true, while the lease at MountPath
// lasts, and returns the code to exit with at once. However this process ends, the kernel then kills all others in the container.
func Init(argv []string) int {
	if os.Getpid() != 1 {
		return complain(codeKilled, errors.New("the guard must be the first process of its container; remove hostPID and shareProcessNamespace"))
	}
	// The runtime has checked the boot. The ID that a container sees is not the node's where the node is a container itself.
	lease, err := open(MountPath)
	if err != nil {
		return complain(codeKilled, err)
	}
	signals := make(chan os.Signal, signalsWaitingMax)
	signal.Notify(signals, forwarded()...)
	var pid, code int
	var starting sync.WaitGroup
	starting.Go(func() {
		if os.Getenv(YieldEnv) != "" {
			goruntime.LockOSThread()                                                                       // a priority is of one thread, which ends with this goroutine
			_ = errors.Join(os.Unsetenv(YieldEnv), unix.Setpriority(unix.PRIO_PROCESS, 0, lowestPriority)) // at worst the guard is slower
		}
		pid, code, err = start(argv[2:], lease)
	})
	starting.Wait()
	if err != nil {
		return complain(code, err)
	}
	go func() {
		for s := range signals {
			_ = unix.Kill(pid, s.(unix.Signal)) // it may just have ended
		}
	}()
	var ending sync.Mutex // never released: the first cause decides
	go func() {
		lease.Wait()
		ending.Lock()
		// Exiting kills them too, and also those of other users, but that must wait for the log.
		_ = unix.Kill(-1, unix.SIGKILL)
		sayLast(unix.Stderr, Killed)
		os.Exit(codeKilled)
	}()
	code = reap(pid)
	ending.Lock()
	return code
}

// sayLast writes a line to the log unless that stays full. The timeout applies only to the wait for room: a timer around the write
// would also run while a busy host gives this process no turn, and drop a line that there was room for.
func sayLast(log int, line string) {
	if unix.SetNonblock(log, true) != nil {
		return // a write that blocks would keep the container alive
	}
	_, _ = unix.Poll([]unix.PollFd{{Fd: int32(log), Events: unix.POLLOUT}}, int(lastWordsTimeout.Milliseconds()))
	_, _ = unix.Write(log, []byte(line+"\n")) // there is nowhere else to report a failure
}

func complain(code int, err error) int {
	fmt.Fprintln(os.Stderr, "holon:", err)
	return code
}

// forwarded are all signals but those that concern this process itself. Go preempts with SIGURG.
func forwarded() (signals []os.Signal) {
	const last = 64
	for s := unix.Signal(1); s <= last; s++ {
		if s != unix.SIGCHLD && s != unix.SIGURG && s != unix.SIGTTIN && s != unix.SIGTTOU {
			signals = append(signals, s)
		}
	}
	return signals
}

// start runs the command in a process group of its own, which gets the terminal if there is one. Otherwise Ctrl-C would reach
// it twice. If it fails, code is the container's.
func start(argv []string, lease *Watch) (pid, code int, err error) {
	if len(argv) == 0 {
		return 0, codeNotFound, errors.New("the container has no command; give it one")
	}
	attr := &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}, Sys: &syscall.SysProcAttr{Setpgid: true}}
	if _, err := unix.IoctlGetInt(0, unix.TIOCGPGRP); err == nil {
		attr.Sys.Foreground = true
	}
	path, err := exec.LookPath(argv[0])
	if err == nil || errors.Is(err, exec.ErrDot) { // the image has asked for its PATH
		if err := lease.Gate(); err != nil {
			return 0, codeKilled, err
		}
		if pid, err = syscall.ForkExec(path, argv, attr); err == nil {
			return pid, 0, nil
		}
	}
	code = codeNotExecutable
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		code = codeNotFound
	}
	return 0, code, fmt.Errorf("command %q cannot be run: %w; fix it, or use an image that contains it", argv[0], err)
}

// reap collects orphans until the program ends, and returns its exit code.
func reap(program int) int {
	for {
		var status unix.WaitStatus
		switch pid, err := unix.Wait4(-1, &status, unix.WUNTRACED, nil); {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return complain(codeKilled, fmt.Errorf("wait for the program: %w", err))
		case pid != program:
		case status.Stopped():
			if status.StopSignal() == unix.SIGTSTP { // Ctrl-Z, with no shell to undo it
				_ = unix.Kill(-pid, unix.SIGCONT)
			}
		case status.Signaled():
			return codeSignal + int(status.Signal())
		default:
			return status.ExitStatus()
		}
	}
}
