//go:build remote

package podman

import (
	"errors"
	"fmt"
	"os"
	goruntime "runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// moveSocket replaces a socket that is not connected yet with one of the same kind in the network of a rootless pod.
//
// The pod's user may enter that network only by way of its user namespace, which the kernel refuses to a process with several
// threads, as every Go program is. So a child makes the socket. It shares this process's descriptors, and runs no other
// program: nsenter and a second holon for each probe would cost far more.
func moveSocket(fd, pid int) error {
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	if err != nil {
		return err
	}
	defer network.Close()
	users, err := unix.IoctlRetInt(int(network.Fd()), unix.NS_GET_USERNS)
	if err != nil {
		return err
	}
	defer unix.Close(users)
	family, noFamily := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN)
	kind, noKind := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
	if err := errors.Join(noFamily, noKind); err != nil {
		return err
	}
	child, err := withoutSignals(func() (uintptr, syscall.Errno) {
		return forkSocket(uintptr(users), network.Fd(), uintptr(family), uintptr(kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC), uintptr(fd))
	})
	if err != nil {
		return err
	}
	var status unix.WaitStatus
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		_, err = unix.Wait4(int(child), &status, unix.WALL, nil)
	}
	switch {
	case err != nil:
		return err
	case !status.Exited():
		return fmt.Errorf("the process that enters it got %v", status.Signal())
	case status.ExitStatus() != 0:
		return syscall.Errno(status.ExitStatus())
	}
	return nil
}

// withoutSignals calls fork with all signals blocked, so that none of Go's handlers runs in the child.
func withoutSignals(fork func() (uintptr, syscall.Errno)) (child uintptr, err error) {
	goruntime.LockOSThread()
	defer goruntime.UnlockOSThread()
	var all, before unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	if err := unix.PthreadSigmask(unix.SIG_SETMASK, &all, &before); err != nil {
		return 0, err
	}
	child, errno := fork()
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil) // it fails only for bad arguments
	if errno != 0 {
		return 0, errno
	}
	return child, nil
}

// forkSocket returns in the parent only. The child exits with the errno of its failure, or 0. It has no Go runtime behind it, so
// it may make raw system calls and nothing else: no allocation, and no call that could grow the stack.
//
//go:nosplit
//go:norace
//go:noinline
func forkSocket(users, network, family, kind, fd uintptr) (uintptr, syscall.Errno) {
	child, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, unix.CLONE_FILES, 0, 0, 0, 0, 0)
	if child != 0 || errno != 0 {
		return child, errno
	}
	var made uintptr
	_, _, errno = syscall.RawSyscall6(unix.SYS_SETNS, users, unix.CLONE_NEWUSER, 0, 0, 0, 0)
	if errno == 0 {
		_, _, errno = syscall.RawSyscall6(unix.SYS_SETNS, network, unix.CLONE_NEWNET, 0, 0, 0, 0)
	}
	if errno == 0 {
		made, _, errno = syscall.RawSyscall6(unix.SYS_SOCKET, family, kind, 0, 0, 0, 0)
	}
	if errno == 0 {
		_, _, errno = syscall.RawSyscall6(unix.SYS_DUP3, made, fd, unix.O_CLOEXEC, 0, 0, 0)
		_, _, _ = syscall.RawSyscall6(unix.SYS_CLOSE, made, 0, 0, 0, 0, 0)
	}
	for {
		_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, uintptr(errno), 0, 0, 0, 0, 0)
	}
}
