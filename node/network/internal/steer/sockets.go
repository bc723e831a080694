package steer

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// private is where the sockets of routes are bound. No host has this address (RFC 7600), so only a route leads to them.
var private = netip.MustParseAddr("192.0.0.8")

// Private ports are counted down from the highest, where programs have none of their own.
const (
	portMax = math.MaxUint16
	portMin = 1 << 15
)

// Sockets opens those of routes, each for clients of both families. It is used by one goroutine at a time.
type Sockets struct {
	answers *answers
	tried   map[int]int // how many private ports, by the type of socket
}

// Rewind has the search for private ports begin at the top again, where some may be free by now. Until then, each search goes on from the last.
func (s *Sockets) Rewind() { s.tried = nil }

// Listen opens a listener. Its connections have the address and port that their client has called.
func (s *Sockets) Listen() (*net.TCPListener, error) {
	file, _, err := s.open(unix.SOCK_STREAM)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	l, err := net.FileListener(file)
	if err != nil {
		return nil, err
	}
	return l.(*net.TCPListener), nil
}

// ListenUDP opens a socket whose answers come from a port.
func (s *Sockets) ListenUDP(port uint16) (*Packets, error) {
	file, family, err := s.open(unix.SOCK_DGRAM)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if s.answers == nil {
		if s.answers, err = newAnswers(family == unix.AF_INET6); err != nil {
			return nil, fmt.Errorf("open a raw socket for answers: %w", err)
		}
	}
	c, err := net.FilePacketConn(file)
	if err != nil {
		return nil, err
	}
	return &Packets{UDPConn: c.(*net.UDPConn), port: port, onlyIPv4: family == unix.AF_INET, answers: s.answers}, nil
}

// Close ends what the sockets for UDP share.
func (s *Sockets) Close() {
	if s.answers != nil {
		s.answers.close()
		s.answers = nil
	}
}

func (s *Sockets) open(kind int) (file *os.File, family int, err error) {
	if s.tried == nil {
		s.tried = map[int]int{}
	}
	for port := portMax - s.tried[kind]; port >= portMin; {
		family = unix.AF_INET6
		fd, err := unix.Socket(family, kind|unix.SOCK_CLOEXEC, 0)
		if errors.Is(err, unix.EAFNOSUPPORT) {
			family = unix.AF_INET
			fd, err = unix.Socket(family, kind|unix.SOCK_CLOEXEC, 0)
		}
		if err != nil {
			return nil, 0, err
		}
		if port, err = bind(fd, family, kind, port); err == nil {
			s.tried[kind] = portMax - port + 1
			return os.NewFile(uintptr(fd), "private socket"), family, nil
		}
		_ = unix.Close(fd)
		if !errors.Is(err, unix.EADDRINUSE) {
			return nil, 0, err
		}
		port-- // another process was as quick, and listened first
	}
	return nil, 0, fmt.Errorf("all private ports from %d to %d are taken", portMin, portMax)
}

// bind takes the first free port from one downwards, and returns the last that it has tried.
func bind(fd, family, kind, port int) (int, error) {
	// Transparent sockets may have any address, and nftables tells them from the host's by that.
	err := unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_TRANSPARENT, 1)
	if family == unix.AF_INET6 {
		err = errors.Join(err, unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0))
	}
	switch {
	case kind == unix.SOCK_STREAM: // connections inherit it, and would keep a program of the host from their port otherwise
		err = errors.Join(err, unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1))
	case family == unix.AF_INET6:
		err = errors.Join(err, unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1))
	default:
		err = errors.Join(err, unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_PKTINFO, 1))
	}
	if err != nil {
		return port, err
	}
	for ; ; port-- {
		var at unix.Sockaddr = &unix.SockaddrInet6{Addr: private.As16(), Port: port}
		if family == unix.AF_INET {
			at = &unix.SockaddrInet4{Addr: private.As4(), Port: port}
		}
		if err = unix.Bind(fd, at); !errors.Is(err, unix.EADDRINUSE) || port == portMin {
			break
		}
	}
	if err == nil && kind == unix.SOCK_STREAM {
		err = unix.Listen(fd, math.MaxUint16) // the kernel cuts that to somaxconn
	}
	return port, err
}

func control(c syscall.Conn, do func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { failed = do(int(fd)) })
	return errors.Join(err, failed)
}
