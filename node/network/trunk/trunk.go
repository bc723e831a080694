// Package trunk carries many connections in one stream between two nodes: the mesh has some 250 streams
// for each peer, and logs, exec and images need them however popular a web page is. It is the only
// importer of its library.
package trunk

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-yamux/v5"
	"golang.org/x/sync/singleflight"

	"holon/node/network"
)

// Bounds.
const (
	connsMax       = 2048     // open at once from one node
	connsPerPodMax = 1024     // of them to one pod
	askingMax      = 256      // more, whose requests have to be heard before room is made for them
	growthMax      = 32 << 20 // see windows
	windowMax      = 1 << 20  // bytes on their way in one connection
	askMax         = 4 << 10
	askTimeout     = 5 * time.Second
)

// Stream is one of the mesh.
type Stream interface {
	io.ReadWriteCloser
	Reset()
}

// Ask is what a node is to connect to: a port of one of its pods that a Service sends to.
type Ask struct {
	Node           string `json:",omitempty"` // whose pod it is; for the daemon that is asked by its agent
	Namespace, Pod string
	Port           int32
	UDP            bool `json:",omitempty"` // what follows are datagrams, see package datagram
	// Framed asks for frames, see the type framed. An older node ignores it, and its answer says so.
	Framed bool `json:",omitempty"`
	// From is the client. An older node names none, which only rules for all peers allow.
	From network.Party `json:",omitzero"`
	// KeepSource asks that the pod see the address of From. An older node ignores it.
	KeepSource bool `json:",omitempty"`
}

// Trunks are those to other nodes, made when they are needed.
type Trunks struct {
	// Open opens a stream to a node.
	Open func(ctx context.Context, node string) (Stream, error)

	opening singleflight.Group
	mu      sync.Mutex
	to      map[string]*yamux.Session
}

func config() *yamux.Config {
	c := yamux.DefaultConfig()
	c.EnableKeepAlive = false // the mesh knows when a peer is gone
	c.MaxIncomingStreams, c.MaxStreamWindowSize, c.LogOutput = connsMax+askingMax, windowMax, io.Discard
	return c
}

// Dial connects to a port of a pod on another node.
func (t *Trunks) Dial(ctx context.Context, ask Ask) (net.Conn, error) {
	for again := range 2 {
		session, err := t.session(ctx, ask.Node)
		if err != nil {
			return nil, err
		}
		c, err := session.OpenStream(ctx)
		if err == nil {
			return Open(ctx, c, ask)
		}
		t.drop(ask.Node, session) // it may have ended while nobody used it
		if again == 1 || ctx.Err() != nil {
			return nil, err
		}
	}
	return nil, net.ErrClosed
}

// session is the trunk to a node. Those who need it at the same time wait for one.
func (t *Trunks) session(ctx context.Context, node string) (*yamux.Session, error) {
	t.mu.Lock()
	s := t.to[node]
	t.mu.Unlock()
	if s != nil && !s.IsClosed() {
		return s, nil
	}
	made, err, _ := t.opening.Do(node, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout)
		defer cancel()
		return t.open(ctx, node)
	})
	if err != nil {
		return nil, err
	}
	return made.(*yamux.Session), nil
}

func (t *Trunks) open(ctx context.Context, node string) (*yamux.Session, error) {
	t.mu.Lock()
	s := t.to[node]
	t.mu.Unlock()
	if s != nil && !s.IsClosed() { // made since
		return s, nil
	}
	stream, err := t.Open(ctx, node)
	if err != nil {
		return nil, err
	}
	if s, err = yamux.Client(conn{stream}, config(), new(windows).open); err != nil {
		stream.Reset()
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.to == nil {
		t.to = map[string]*yamux.Session{}
	}
	t.to[node] = s
	return s, nil
}

func (t *Trunks) drop(node string, s *yamux.Session) {
	_ = s.Close()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.to[node] == s {
		delete(t.to, node)
	}
}

// Close ends all trunks, and what they carry.
func (t *Trunks) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for node, s := range t.to {
		_ = s.Close()
		delete(t.to, node)
	}
}

// Serve takes connections out of a stream until that ends, or ctx does. Each is handed over with what it asks
// for, in a goroutine that Serve waits for.
func Serve(ctx context.Context, s Stream, handle func(context.Context, Ask, net.Conn)) {
	session, err := yamux.Server(conn{s}, config(), new(windows).open)
	if err != nil {
		s.Reset()
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var open sync.WaitGroup
	defer open.Wait()
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = session.Close() })()
	admit := Share(connsMax, connsPerPodMax, handle)
	for {
		c, err := session.AcceptStream()
		if err != nil {
			return
		}
		open.Go(func() { Receive(ctx, c, admit) })
	}
}

// The answer to an Ask.
const (
	connected = 'y'
	inFrames  = 'f' // connected, as Ask.Framed wants it
	refused   = 'n'
)

// Request asks at the other end of a connection, which is closed if it fails.
func Request(ctx context.Context, c net.Conn, ask Ask) error {
	ask.Framed = false
	_, err := request(ctx, c, ask)
	return err
}

// Open is Request for a connection that is to end as it was ended, if the other side can do that.
func Open(ctx context.Context, c net.Conn, ask Ask) (net.Conn, error) {
	ask.Framed = !ask.UDP
	switch said, err := request(ctx, c, ask); {
	case err != nil:
		return nil, err
	case said == inFrames:
		return &framed{Conn: c}, nil
	}
	return c, nil
}

func request(ctx context.Context, c net.Conn, ask Ask) (answer byte, err error) {
	deadline := time.Now().Add(askTimeout)
	if d, ok := ctx.Deadline(); ok {
		deadline = d
	}
	var said [1]byte
	line, err := json.Marshal(ask)
	if err == nil {
		err = c.SetDeadline(deadline)
	}
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	if err == nil {
		_, err = c.Write(append(line, '\n'))
	}
	if err == nil {
		_, err = io.ReadFull(c, said[:])
	}
	if err == nil && said[0] != connected && said[0] != inFrames {
		err = fmt.Errorf("%s does not connect to port %d of pod %s/%s", ask.Node, ask.Port, ask.Namespace, ask.Pod)
	}
	if err != nil {
		return 0, errors.Join(err, c.Close())
	}
	return said[0], c.SetDeadline(time.Time{})
}

// Receive reads what a connection asks for, and hands both over.
func Receive(ctx context.Context, c net.Conn, handle func(context.Context, Ask, net.Conn)) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	_ = c.SetDeadline(time.Now().Add(askTimeout))
	in := bufio.NewReaderSize(c, askMax)
	line, err := in.ReadSlice('\n')
	var ask Ask
	if err != nil || json.Unmarshal(line, &ask) != nil || in.Buffered() > 0 { // nobody speaks before he is answered
		return
	}
	handle(ctx, ask, c)
}

// Answer says whether the connection that was asked for is there; then it is.
func Answer(c net.Conn, err error) error {
	said := []byte{connected}
	if err != nil {
		said[0] = refused
	}
	if _, failed := c.Write(said); failed != nil || err != nil {
		return errors.Join(err, failed)
	}
	return c.SetDeadline(time.Time{})
}

// Accept says that the connection that was asked for is there, and returns what to carry it in.
func Accept(c net.Conn, ask Ask) (net.Conn, error) {
	if !ask.Framed {
		return c, Answer(c, nil)
	}
	if _, err := c.Write([]byte{inFrames}); err != nil {
		return nil, err
	}
	return &framed{Conn: c}, c.SetDeadline(time.Time{})
}

// conn is a stream of the mesh as the library wants it. A write to a peer that does not read is ended
// by the mesh, which knows when the peer is gone.
type conn struct{ Stream }

func (conn) LocalAddr() net.Addr              { return nil }
func (conn) RemoteAddr() net.Addr             { return nil }
func (conn) SetDeadline(time.Time) error      { return nil }
func (conn) SetReadDeadline(time.Time) error  { return nil }
func (conn) SetWriteDeadline(time.Time) error { return nil }
