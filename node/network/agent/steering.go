package agent

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"holon/node/network"
	"holon/node/network/internal/steer"
	"holon/node/network/proxy"
)

// steering collects what the proxy does to its public entries in one update, and tells the kernel at once. It is a proxy.Steering.
type steering struct {
	sockets steer.Sockets
	table   steer.Table
	routes  map[network.Entry]steer.Route
	pending bool // the table does not have the routes yet
}

// Listen implements proxy.Steering.
func (s *steering) Listen(at network.Entry) (net.Listener, error) {
	l, err := s.sockets.Listen()
	if err != nil {
		return nil, err
	}
	s.add(at, l)
	return l, nil
}

// ListenUDP implements proxy.Steering.
func (s *steering) ListenUDP(at network.Entry) (proxy.Packets, error) {
	c, err := s.sockets.ListenUDP(at.Port())
	if err != nil {
		return nil, err
	}
	s.add(at, c)
	return c, nil
}

func (s *steering) add(at network.Entry, socket syscall.Conn) {
	if s.routes == nil {
		s.routes = map[network.Entry]steer.Route{}
	}
	s.routes[at], s.pending = steer.Route{Entry: at, Socket: socket}, true
}

// Admit implements proxy.Steering.
func (s *steering) Admit(at network.Entry, clients []netip.Prefix) {
	if r := s.routes[at]; !slices.Equal(r.Clients, clients) {
		r.Clients = clients
		s.routes[at], s.pending = r, true
	}
}

// Closed implements proxy.Steering.
func (s *steering) Closed(at network.Entry) {
	delete(s.routes, at)
	s.pending = true
}

// commit spares the address of the doors, or a Service at a high port of the nodes would get the clients of another.
func (s *steering) commit(place network.Place) error {
	if !s.pending {
		return nil
	}
	s.sockets.Rewind()
	err := s.table.Set(slices.Collect(maps.Values(s.routes)), place.Door())
	s.pending = err != nil
	return err
}

func (s *steering) close() {
	s.table.Close()
	s.sockets.Close()
}
