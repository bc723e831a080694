package shim

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"holon/runtime/process/proc"
)

// Listen is a port on which somebody is going to listen.
type Listen struct {
	Protocol string // "tcp" or "udp"
	IP       string
	Port     int
}

func (l Listen) Address() string { return net.JoinHostPort(l.IP, strconv.Itoa(l.Port)) }

func (l Listen) String() string { return l.Address() + "/" + l.Protocol }

// Conflicts reports whether two listeners cannot be there at once.
func (l Listen) Conflicts(m Listen) bool {
	a, b := netip.MustParseAddr(l.IP), netip.MustParseAddr(m.IP)
	return l.Protocol == m.Protocol && l.Port == m.Port && (a == b || a.IsUnspecified() || b.IsUnspecified())
}

// TryListen fails with PortTaken if l cannot be had now.
func (l Listen) TryListen() error {
	var err error
	if l.Protocol == "udp" {
		var c net.PacketConn
		if c, err = net.ListenPacket("udp", l.Address()); err == nil {
			return c.Close()
		}
	} else {
		var s net.Listener
		if s, err = net.Listen("tcp", l.Address()); err == nil {
			return s.Close()
		}
	}
	return PortError(l, err)
}

// PortError types the failure to listen on l.
func PortError(l Listen, err error) error {
	e := &Error{Kind: Failed, Err: fmt.Errorf("port %d (%v): %w", l.Port, l, err)}
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		e.Kind = PortTaken
		e.Err = fmt.Errorf("port %d (%v) is in use%s", l.Port, l, heldBy(l))
	case errors.Is(err, unix.EACCES):
		e.Kind = BadSpec
		e.Err = fmt.Errorf("port %d (%v) cannot be used by holon's user: %w", l.Port, l, err)
	case errors.Is(err, unix.EADDRNOTAVAIL):
		e.Kind = NoAddress
		e.Err = fmt.Errorf("this host does not have the address %s: %w", l.IP, err)
	}
	return e
}

// socket is a listening socket of the host.
type socket struct {
	Listen
	inode string
}

func (s socket) wildcard() bool { return netip.MustParseAddr(s.IP).IsUnspecified() }

// by says whose socket it is.
func (s socket) by() string {
	if pid := proc.SocketOwner(s.inode); pid != 0 {
		return fmt.Sprintf("%s (pid %d)", proc.Name(pid), pid)
	}
	return "another program"
}

// heldBy says who is in the way of l.
func heldBy(l Listen) string {
	for _, s := range Sockets(l.Protocol, l.Port) {
		if s.Conflicts(l) {
			return fmt.Sprintf(" by %s, which listens on %s", s.by(), s.Address())
		}
	}
	return ""
}

// Sockets lists who listens on a port (proc(5), /proc/net/tcp).
func Sockets(protocol string, port int) []socket {
	const tcpListen, udpUnconnected = "0A", "07"
	want := tcpListen
	if protocol == "udp" {
		want = udpUnconnected
	}
	var out []socket
	for _, file := range []string{"/proc/net/" + protocol, "/proc/net/" + protocol + "6"} {
		data, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		for line := range strings.Lines(string(data)) {
			f := strings.Fields(line)
			if len(f) < 10 || f[3] != want {
				continue
			}
			address, ok := parseProcAddress(f[1])
			if ok && int(address.Port()) == port {
				out = append(out, socket{Listen{protocol, address.Addr().Unmap().String(), port}, f[9]})
			}
		}
	}
	return out
}

// parseProcAddress reads "0100007F:1F90": 32-bit words in host byte order
// (little-endian on every platform that holon is built for), then the port.
func parseProcAddress(s string) (netip.AddrPort, bool) {
	host, port, _ := strings.Cut(s, ":")
	raw, err1 := hex.DecodeString(host)
	n, err2 := strconv.ParseUint(port, 16, 16)
	if err1 != nil || err2 != nil || len(raw)%4 != 0 {
		return netip.AddrPort{}, false
	}
	for word := range slices.Chunk(raw, 4) {
		slices.Reverse(word)
	}
	ip, ok := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(ip, uint16(n)), ok
}

// explainPorts says, after a quick failure, if a declared port was in the way.
// A wildcard listener, or one on the pod's own address, surely was. One on
// another address only was if the program tried 0.0.0.0, which its last words
// tell.
func explainPorts(listens []Listen, podIP, words string) string {
	saysInUse := strings.Contains(strings.ToLower(words), "in use") || strings.Contains(words, "EADDRINUSE")
	for _, l := range listens {
		for _, s := range Sockets(l.Protocol, l.Port) {
			if !s.Conflicts(l) && !saysInUse {
				continue
			}
			what := ""
			if s.wildcard() {
				what = ", which means every address of this host"
			}
			return fmt.Sprintf("%s: port %d is in use by %s, which listens on %s%s; "+
				"programs in this runtime must listen on $(POD_IP), here %s, not on 0.0.0.0",
				PortTaken, l.Port, s.by(), s.Address(), what, podIP)
		}
	}
	return ""
}
