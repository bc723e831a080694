package trunk

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-yamux/v5"
)

// Bounds of frames.
const (
	headBytes = 2
	frameMax  = 32<<10 - headBytes
	// closeMax is how long the end of a connection may take to be sent, and a reset to be read.
	closeMax = time.Second
)

var errReset = errors.New("the connection was reset on its way")

// framed says how a connection ends, which the ways between nodes cannot: a unix socket has no reset, yamux drops the data before
// one, and a process that dies closes them all in good order. Data goes in frames that begin with their length. An empty frame is
// a half close, and an end without one is a reset.
type framed struct {
	net.Conn

	head  [headBytes]byte
	has   int // of head
	left  int // of the frame that is being read
	ended atomic.Bool

	writing sync.Mutex
	closed  bool // for writing
	whole   bool // by an empty frame
	reset   atomic.Bool
}

func (f *framed) NetConn() net.Conn { return f.Conn }

func (f *framed) Read(b []byte) (n int, err error) {
	if f.reset.Load() {
		return 0, net.ErrClosed
	}
	if f.left == 0 && !f.ended.Load() {
		n, err := io.ReadFull(f.Conn, f.head[f.has:])
		if f.has += n; err != nil {
			return 0, cutShort(err)
		}
		f.left, f.has = int(binary.BigEndian.Uint16(f.head[:])), 0
		f.ended.Store(f.left == 0)
	}
	if f.ended.Load() {
		return 0, io.EOF
	}
	n, err = f.Conn.Read(b[:min(len(b), f.left)])
	if f.left -= n; n > 0 {
		return n, nil // an error comes again
	}
	return 0, cutShort(err)
}

func cutShort(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errReset
	}
	return err
}

var frames = sync.Pool{New: func() any { return new([headBytes + frameMax]byte) }}

func (f *framed) Write(b []byte) (n int, err error) {
	frame := frames.Get().(*[headBytes + frameMax]byte)
	defer frames.Put(frame)
	for n < len(b) {
		size := copy(frame[headBytes:], b[n:])
		if err := f.send(frame[:headBytes+size]); err != nil {
			return n, err
		}
		n += size
	}
	return n, nil
}

// ReadFrom spares io.Copy a buffer and a copy.
func (f *framed) ReadFrom(r io.Reader) (n int64, err error) {
	frame := frames.Get().(*[headBytes + frameMax]byte)
	defer frames.Put(frame)
	for {
		size, err := r.Read(frame[headBytes:])
		if size > 0 {
			if err := f.send(frame[:headBytes+size]); err != nil {
				return n, err
			}
			n += int64(size)
		}
		if err == io.EOF {
			return n, nil
		} else if err != nil {
			return n, err
		}
	}
}

// send fills the head of a frame in.
func (f *framed) send(frame []byte) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.closed || f.reset.Load() {
		return net.ErrClosed
	}
	binary.BigEndian.PutUint16(frame, uint16(len(frame)-headBytes))
	_, err := f.Conn.Write(frame)
	f.whole = err == nil && len(frame) == headBytes
	f.closed = f.whole || err != nil // nothing can follow half a frame
	return err
}

func (f *framed) CloseWrite() error { return f.send(make([]byte, headBytes)) }

func (f *framed) Close() error {
	if f.reset.Load() {
		return nil
	}
	_ = f.SetWriteDeadline(time.Now().Add(closeMax))
	_ = f.CloseWrite()
	if way, reusable := f.way().(interface{ Release() }); reusable && f.over() {
		way.Release()
		return nil
	}
	return f.Conn.Close()
}

// over reports whether both empty frames have passed, so that nothing of this connection is left on its way.
func (f *framed) over() bool {
	f.writing.Lock()
	defer f.writing.Unlock()
	return f.whole && f.ended.Load()
}

// way is what carries the frames.
func (f *framed) way() net.Conn {
	if c, ok := f.Conn.(clocked); ok {
		return c.Conn
	}
	return f.Conn
}

// Reset ends the connection without its last frame. A stream of yamux ends in good order, so that the data before it arrives,
// and is reset a little later for a peer that does not read.
func (f *framed) Reset() error {
	if f.reset.Swap(true) {
		return nil
	}
	_ = f.SetDeadline(time.Now())
	switch way := f.way().(type) {
	case *yamux.Stream:
		time.AfterFunc(closeMax, func() { _ = way.Reset() })
		return way.CloseWrite()
	case interface{ Reset() error }:
		return way.Reset()
	}
	return f.Conn.Close()
}
