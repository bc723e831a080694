package listen

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Marked listens alone on a port, with sockets that ignore all packets without a bit in their firewall mark.
// The connections of a listener inherit that.
func Marked(bit uint32) *net.ListenConfig {
	const loadMark = 0xfffff000 + 20 // SKF_AD_OFF + SKF_AD_MARK
	program := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: loadMark},
		{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: bit, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: ^uint32(0)}, // all of the packet
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	config := &net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) {
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
		})
		return errors.Join(failed, err)
	}}
	config.SetMultipathTCP(false) // such sockets take no filter
	return config
}

// Hold keeps a TCP port from other programs without listening, so that clients are refused. Beside can still have it.
func Hold(at netip.AddrPort) (io.Closer, error) {
	if err := refuseStranger("tcp", at.String()); err != nil {
		return nil, err
	}
	if at.Addr().Is4() {
		return hold(unix.AF_INET, &unix.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())})
	}
	held, err := hold(unix.AF_INET6, &unix.SockaddrInet6{Addr: at.Addr().As16(), Port: int(at.Port())})
	if errors.Is(err, unix.EAFNOSUPPORT) && at.Addr().IsUnspecified() {
		return hold(unix.AF_INET, &unix.SockaddrInet4{Port: int(at.Port())})
	}
	return held, err
}

// hold does without SO_REUSEADDR, with which anybody could bind beside a socket that does not listen.
func hold(family int, at unix.Sockaddr) (io.Closer, error) {
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if family == unix.AF_INET6 {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0) // whatever the host's default is
	}
	if err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1); err == nil {
		err = unix.Bind(fd, at)
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), "held port"), nil
}
