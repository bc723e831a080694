package agent

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"
)

const askOwner = time.Second

// otherNode begins the refusals of own. They reach the daemon as text.
const otherNode = "another node of this host"

// SharesHost reports whether Apply was refused because another node of this host has the range.
func SharesHost(err error) bool { return Refused(err) && strings.HasPrefix(err.Error(), otherNode) }

// own makes sure that no other node of this host has a range, or the pod network: agents may listen beside each other,
// so that one can take over from another, and the kernel would share connections out. Its
// mark is a socket without a file, one for each range in each network. nil: the agent that this one
// replaces still has it.
func own(what string, socket string) (net.Listener, error) {
	address := &net.UnixAddr{Name: "@holon/" + what, Net: "unix"}
	l, err := net.ListenUnix("unix", address)
	if err == nil {
		go func() { // ends with the listener
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				_ = c.SetDeadline(time.Now().Add(askOwner))
				_, _ = io.WriteString(c, socket)
				_ = c.Close()
			}
		}()
		return l, nil
	}
	if !errors.Is(err, syscall.EADDRINUSE) {
		return nil, err
	}
	c, err := net.DialTimeout("unix", address.Name, askOwner)
	if err != nil {
		return nil, fmt.Errorf("%s has %s: %w", otherNode, what, err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(askOwner))
	other, err := io.ReadAll(c)
	if string(other) == socket {
		return nil, nil
	}
	return nil, errors.Join(fmt.Errorf("%s, with its socket at %s, has %s", otherNode, other, what), err)
}

func disown(mark *net.Listener) {
	if *mark != nil {
		_ = (*mark).Close()
		*mark = nil
	}
}
