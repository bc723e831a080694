package libp2p

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"holon/p2p/ports"
)

// listen opens every configured address; one that works is enough.
func (m *Mesh) listen() error {
	var errs []error
	level, usual := slog.LevelWarn, uint16(0)
	if slices.Equal(m.cfg.Listen, DefaultListen) {
		level, usual = slog.LevelDebug, m.cfg.tune.meshPort // a host may have one family only
	}
	for _, addr := range m.cfg.Listen {
		if err := m.listenAgain(m.end, "", addr, usual); err != nil {
			errs = append(errs, err)
			m.log.Log(m.ctx, level, "cannot listen", "address", addr, "error", err)
		}
	}
	if len(errs) == len(m.cfg.Listen) {
		return fmt.Errorf("no address to listen on: %w", errors.Join(errs...))
	}
	for _, addr := range doorListen(m.cfg.Listen) { // now, because the door opens when nobody is looking
		if m.cfg.DoorPort != 0 && !free(withPort(addr, m.cfg.DoorPort)) {
			return fmt.Errorf("TCP port %d is in use; choose another --door-port", m.cfg.DoorPort)
		}
	}
	return m.book.save()
}

// listenAgain opens an address. For port 0 it takes the first that is free of these: the port of the last run, that of the other
// family, the usual one if there is one, and any. The book keeps the result under the address, after a prefix.
func (m *Mesh) listenAgain(e *endpoint, prefix, addr string, usual uint16) error {
	before, fixed := m.book.port(prefix+addr), ""
	if usual != 0 {
		fixed = withPort(addr, usual)
	}
	wanted := []string{before, m.portOfTwin(prefix, addr), fixed}
	if fixed != "" && !free(fixed) {
		wanted = slices.DeleteFunc(wanted, func(a string) bool { return a == fixed })
	}
	got, err := e.listen(addr, wanted...)
	if err != nil {
		return err
	}
	if before != "" && got.String() != before {
		m.log.Warn("the port of the last run is in use; peers will be told the new one", "was", before, "is", got)
		if before == fixed { // firewalls and routers have rules for it, so the next run tries it again
			return nil
		}
	}
	m.book.setPort(prefix+addr, got.String())
	return nil
}

// withPort replaces the port 0 of a listen address.
func withPort(addr string, port uint16) string {
	return strings.NewReplacer("/tcp/0", fmt.Sprint("/tcp/", port), "/udp/0", fmt.Sprint("/udp/", port)).Replace(addr)
}

// free reports whether nobody listens at a TCP address. Listening alone would not tell: libp2p sets SO_REUSEPORT, so two nodes of
// one host would share the port, and each get half of the other's connections. UDP ports are not shared.
func free(addr string) bool {
	a, err := ma.NewMultiaddr(addr)
	if err != nil || !isTCP(a) {
		return true
	}
	family, at, err := manet.DialArgs(a)
	if err != nil {
		return true
	}
	l, err := net.Listen(family, at)
	if err != nil {
		return !errors.Is(err, syscall.EADDRINUSE)
	}
	return l.Close() == nil
}

// every are all addresses of a host, by family.
var every = []string{"/ip4/0.0.0.0/", "/ip6/::/"}

// portOfTwin is a listen address with the port that the same one of the other family got, so
// that a firewall needs one rule for both; empty: there is none. The book has what both got
// under their configured addresses, after a prefix.
func (m *Mesh) portOfTwin(prefix, addr string) string {
	for i, own := range every {
		other := every[1-i]
		if rest, ok := strings.CutPrefix(addr, own); ok {
			if got, ok := strings.CutPrefix(m.book.port(prefix+other+rest), other); ok {
				return own + got
			}
		}
	}
	return ""
}

// listenAtDoor opens one address of doorListen.
func (m *Mesh) listenAtDoor(e *endpoint, addr string) error {
	if m.cfg.DoorPort != 0 {
		_, err := e.listen(withPort(addr, m.cfg.DoorPort))
		return err
	}
	return m.listenAgain(e, doorPrefix, addr, usualDoorPort(addr))
}

// usualDoorPort is none on loopback: the nodes of a testnet must not take it from the machine's own.
func usualDoorPort(addr string) uint16 {
	if a, err := ma.NewMultiaddr(addr); err != nil || manet.IsIPLoopback(a) {
		return 0
	}
	return ports.Door
}

// Ports are those that a router has to forward for the mesh and the door, such as 6474/udp. That of a closed door is the one
// that it will try first.
func (m *Mesh) Ports() (all []string) {
	addrs := m.end.sockets()
	for _, addr := range doorListen(m.cfg.Listen) {
		door := m.book.port(doorPrefix + addr)
		if m.cfg.DoorPort != 0 {
			door = withPort(addr, m.cfg.DoorPort)
		} else if door == "" {
			door = withPort(addr, usualDoorPort(addr))
		}
		addrs = append(addrs, parseAddrs([]string{door})...)
	}
	for _, a := range addrs {
		if port, _ := strconv.Atoi(a[1].Value()); port != 0 {
			all = append(all, fmt.Sprint(port, "/", a[1].Protocol().Name))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
