package dns

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
)

// shares divide a limit among clients. When it is reached, the client that has the most gives up its oldest item, so
// nobody's demand costs those who have less.
type shares[T any] struct {
	limit, used int
	clients     map[netip.Addr]*holding
}

type holding struct {
	used  int
	items list.List // of *share[T], the oldest first
}

type share[T any] struct {
	item   T
	client netip.Addr
	cost   int
	place  *list.Element // nil once it is removed
}

// add makes room for an item, and passes those that have to go to evict.
func (s *shares[T]) add(client netip.Addr, item T, cost int, evict func(T)) *share[T] {
	for s.used+cost > s.limit && s.used > 0 {
		most := s.clients[client]
		for _, h := range s.clients {
			if most == nil || h.used > most.used {
				most = h
			}
		}
		oldest := most.items.Front().Value.(*share[T])
		s.remove(oldest)
		evict(oldest.item)
	}
	if s.clients == nil {
		s.clients = map[netip.Addr]*holding{}
	}
	if s.clients[client] == nil {
		s.clients[client] = &holding{}
	}
	h, added := s.clients[client], &share[T]{item: item, client: client, cost: cost}
	added.place = h.items.PushBack(added)
	h.used += cost
	s.used += cost
	return added
}

func (s *shares[T]) remove(gone *share[T]) {
	if gone.place == nil {
		return
	}
	h := s.clients[gone.client]
	h.items.Remove(gone.place)
	gone.place = nil
	h.used -= gone.cost
	s.used -= gone.cost
	if h.items.Len() == 0 {
		delete(s.clients, gone.client)
	}
}

// streamsMax bounds the TCP connections of all clients. The library closes one that is idle for 8 s.
const streamsMax = 256

// sharedListener keeps its connections within streamsMax.
type sharedListener struct {
	net.Listener
	mu   sync.Mutex
	open shares[net.Conn]
}

func shareListener(l net.Listener) net.Listener {
	return &sharedListener{Listener: l, open: shares[net.Conn]{limit: streamsMax}}
}

func (l *sharedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return &sharedConn{c, l, l.open.add(clientOf(c.RemoteAddr()), c, 1, func(old net.Conn) { _ = old.Close() })}, nil
}

type sharedConn struct {
	net.Conn
	from  *sharedListener
	share *share[net.Conn]
}

func (c *sharedConn) Close() error {
	c.from.mu.Lock()
	c.from.open.remove(c.share)
	c.from.mu.Unlock()
	return c.Conn.Close()
}
