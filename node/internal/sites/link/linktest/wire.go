// Package linktest is TCP in memory, for tests of sites in virtual time.
package linktest

import (
	"context"
	"errors"
	"net"
	"sync"
)

// Wire connects those who dial with those who listen.
type Wire struct {
	mu        sync.Mutex
	listeners map[string]*listener
	cut       bool
	refused   map[string]bool
}

// NewWire has no listeners.
func NewWire() *Wire { return &Wire{listeners: map[string]*listener{}, refused: map[string]bool{}} }

// Cut makes each dial hang until its context ends, or ends that.
func (w *Wire) Cut(cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut = cut
}

// Refuse makes each dial to one address fail at once, or ends that.
func (w *Wire) Refuse(address string, refuse bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refused[address] = refuse
}

// Listen replaces the listener at an address.
func (w *Wire) Listen(address string) net.Listener {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &listener{conns: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	w.listeners[address] = l
	return l
}

// Dial is that of a net.Dialer.
func (w *Wire) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	w.mu.Lock()
	l, cut, refused := w.listeners[address], w.cut, w.refused[address]
	w.mu.Unlock()
	if cut {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if l == nil || refused {
		return nil, errors.New("no route to host")
	}
	client, near := net.Pipe()
	server, far := net.Pipe()
	select {
	case l.conns <- conn{server}:
		go carry(near, far)
		go carry(far, near)
		return client, nil
	case <-l.open.Done():
		return nil, errors.New("connection refused")
	}
}

// carry buffers as a kernel does. A bare net.Pipe would block both ends of TLS when they write at once.
func carry(from, to net.Conn) {
	pieces := make(chan []byte, 1024)
	go func() {
		defer to.Close()
		for piece := range pieces {
			_, _ = to.Write(piece) // what comes after a close is lost
		}
	}()
	defer close(pieces)
	for {
		piece := make([]byte, 2048)
		n, err := from.Read(piece)
		if err != nil {
			return
		}
		pieces <- piece[:n]
	}
}

type conn struct{ net.Conn }

func (conn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

type listener struct {
	conns chan net.Conn
	open  context.Context
	close func()
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error   { l.close(); return nil }
func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }
