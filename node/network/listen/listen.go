// Package listen is how a data path gets its sockets.
package listen

import (
	"context"
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Beside lets a newer version listen where this one does, until it has taken over.
var Beside = net.ListenConfig{Control: func(network, address string, c syscall.RawConn) error {
	err := refuseStranger(network, address)
	if err != nil {
		return err
	}
	if failed := c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) }); failed != nil {
		return failed
	}
	return err
}}

// TCP listens with config, which is Beside or a copy of it, and takes all new connections from a former version that
// still listens there. That one can then close its listener without resetting anybody.
func TCP(ctx context.Context, config net.ListenConfig, address string) (net.Listener, error) {
	config.SetMultipathTCP(false) // such sockets take no filter
	l, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	// The filter picks the second socket of the port, and is ignored while there is only one (socket(7)).
	// If the kernel refuses it, the two share the connections.
	second := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: 1}}
	if raw, err := l.(*net.TCPListener).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF, &second)
		})
	}
	return l, nil
}

// Reason is an error without the words of Go's net package around it.
func Reason(err error) error {
	var number syscall.Errno
	if errors.As(err, &number) {
		return number
	}
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		return op.Err
	}
	return err
}
