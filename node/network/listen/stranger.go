package listen

import (
	"bufio"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// refuseStranger keeps a listener on all addresses away from a port that another program has with SO_REUSEPORT,
// as Caddy and Envoy do. The kernel would allow that, and give each half of the other's clients.
func refuseStranger(network, address string) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().IsUnspecified() || at.Port() == 0 {
		return nil
	}
	protocol := strings.TrimRight(network, "46")
	if binds(protocol, at.Port(), false) || !binds(protocol, at.Port(), true) {
		return nil // it is free, or the kernel will refuse it: no need to search
	}
	if name := stranger(append(wildcardSockets(protocol, at.Port()), wildcardSockets(protocol+"6", at.Port())...)); name != "" {
		return fmt.Errorf("address already in use by %s", name)
	}
	return nil
}

// binds reports whether a port can be had on all IPv4 addresses, alone or shared.
func binds(protocol string, port uint16, shared bool) bool {
	kind := unix.SOCK_STREAM
	if protocol == "udp" {
		kind = unix.SOCK_DGRAM
	}
	fd, err := unix.Socket(unix.AF_INET, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(fd) }()
	if kind == unix.SOCK_STREAM {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) // as listeners have it: old connections do not count
	}
	if shared {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	}
	return unix.Bind(fd, &unix.SockaddrInet4{Port: int(port)}) == nil
}

// wildcardSockets lists the sockets of a table in /proc/net that have a port on all addresses, as /proc/PID/fd calls them.
func wildcardSockets(table string, port uint16) (sockets []string) {
	file, err := os.Open("/proc/net/" + table)
	if err != nil {
		return nil // a host may lack a family
	}
	defer file.Close()
	const address, state, inode, listening = 1, 3, 9, "0A"
	lines := bufio.NewScanner(file)
	for lines.Scan(); lines.Scan(); { // after the heading
		f := strings.Fields(lines.Text())
		if len(f) <= inode || strings.HasPrefix(table, "tcp") && f[state] != listening {
			break // listeners come first, and the connections of a busy host take seconds to read
		}
		if strings.TrimLeft(f[address], "0") == fmt.Sprintf(":%04X", port) {
			sockets = append(sockets, "socket:["+f[inode]+"]")
		}
	}
	return sockets
}

// stranger names a process that has one of some sockets and is no version of this one. Versions are
// told by their first argument, since the program's file may have any name.
func stranger(sockets []string) string {
	if len(sockets) == 0 {
		return ""
	}
	_, own := command("/proc/self")
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, process := range processes {
		name, verb := command(process)
		if verb == own {
			continue
		}
		descriptors, _ := filepath.Glob(process + "/fd/*")
		for _, fd := range descriptors {
			if to, _ := os.Readlink(fd); slices.Contains(sockets, to) {
				return name
			}
		}
	}
	return ""
}

// command is the program of a process and its first argument; empty if it has ended.
func command(process string) (name, verb string) {
	line, _ := os.ReadFile(process + "/cmdline")
	name, rest, _ := strings.Cut(string(line), "\x00")
	verb, _, _ = strings.Cut(rest, "\x00")
	return name, verb
}
