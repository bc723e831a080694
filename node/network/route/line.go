package route

import (
	"errors"
	"slices"
	"sync"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// A line is a netlink socket that stays open, for questions that are asked for each connection. The library opens a socket and takes
// 64 KiB of stack for every question, which costs more than the connection does. The kernel answers before sendto returns.
type line struct {
	protocol int

	mu     sync.Mutex
	fd     int // 0: not open yet
	buffer [8 << 10]byte
}

var routeLine, conntrackLine = line{protocol: unix.NETLINK_ROUTE}, line{protocol: unix.NETLINK_NETFILTER}

func (l *line) use(do func(fd int) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fd == 0 {
		fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, l.protocol)
		if err != nil {
			return err
		}
		l.fd = fd
	}
	return do(l.fd)
}

// ask sends a request that has at most one answer, and returns that without its netlink header.
func (l *line) ask(r *nl.NetlinkRequest) (answer []byte, err error) {
	r.Flags |= unix.NLM_F_ACK
	request := r.Serialize()
	err = l.use(func(fd int) error {
		if err := unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
			return err
		}
		for {
			n, err := unix.Read(fd, l.buffer[:])
			if err != nil {
				return err
			}
			messages, err := syscall.ParseNetlinkMessage(l.buffer[:n])
			if err != nil {
				return err
			}
			for _, m := range messages {
				switch {
				case m.Header.Seq != r.Seq: // left over from a question that failed
				case m.Header.Type != unix.NLMSG_ERROR:
					answer = slices.Clone(m.Data)
				case len(m.Data) < 4:
					return errors.New("the kernel's acknowledgement is cut short")
				default:
					if number := -int32(nl.NativeEndian().Uint32(m.Data)); number != 0 {
						return unix.Errno(number)
					}
					return nil
				}
			}
		}
	})
	return answer, err
}
