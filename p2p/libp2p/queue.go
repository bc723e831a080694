package libp2p

import (
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/transport"
	manet "github.com/multiformats/go-multiaddr/net"
)

// queueing is an upgrader whose listeners serve a few connections at a time. The others wait in the
// kernel's backlog, where they cost this process nothing; the resource manager would reset them.
type queueing struct {
	transport.Upgrader
	places int
}

func (q queueing) GateMaListener(l manet.Listener) transport.GatedMaListener {
	closed := make(chan struct{})
	return q.Upgrader.GateMaListener(&queue{l, make(chan struct{}, q.places), closed, sync.OnceFunc(func() { close(closed) })})
}

type queue struct {
	manet.Listener
	taken  chan struct{}
	closed <-chan struct{}
	close  func()
}

func (q *queue) Accept() (manet.Conn, error) {
	select {
	case q.taken <- struct{}{}:
	case <-q.closed:
		return nil, net.ErrClosed
	}
	leave := sync.OnceFunc(func() { <-q.taken })
	c, err := q.Listener.Accept()
	if err != nil {
		leave()
		return nil, err
	}
	return &served{c.(tcpConn), leave}, nil
}

func (q *queue) Close() error {
	q.close()
	return q.Listener.Close()
}

// tcpConn is what libp2p expects of a TCP connection.
type tcpConn interface {
	manet.Conn
	SetKeepAlive(bool) error
	SetKeepAlivePeriod(time.Duration) error
}

// served is a connection that holds a place.
type served struct {
	tcpConn
	leave func()
}

func (s *served) Close() error {
	defer s.leave()
	return s.tcpConn.Close()
}
