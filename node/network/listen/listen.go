// Package listen is how a data path gets its sockets.
package listen

import (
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
