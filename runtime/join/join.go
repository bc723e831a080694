// Package join carries a TCP connection through a process so that it ends as it would without one.
package join

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// halfOpenMax is how long one side may be silent after the other has said all: as long as kube-proxy has the kernel wait.
	halfOpenMax = time.Hour
	// lastWordsMax is how long what a side has said before its reset may take to arrive.
	lastWordsMax = 5 * time.Second
)

// Both carries what a client and a pod say to each other until both have said all, and closes both.
// A half close arrives as a half close and a reset as a reset, each after the data that came before it.
func Both(client, pod net.Conn) {
	keepAlive(client)
	keepAlive(pod)
	var ended atomic.Bool
	second := make(chan ending, 1)
	carry := func(from, to net.Conn) {
		if e := pour(from, to); ended.Swap(true) {
			second <- e
		} else {
			e.settle(second)
		}
	}
	var asked sync.WaitGroup
	asked.Go(func() { carry(client, pod) })
	carry(pod, client)
	asked.Wait()
	_, _ = client.Close(), pod.Close()
}

// An ending is how one direction has stopped. Without an error, from has said all.
type ending struct {
	from, to    net.Conn
	moved       int64
	read, write error
}

func pour(from, to net.Conn) ending {
	e := ending{from: from, to: to}
	_, plainFrom := from.(*net.TCPConn)
	if _, plainTo := to.(*net.TCPConn); plainFrom && plainTo { // the kernel splices, and does not say which side has failed
		if e.moved, e.read = io.Copy(to, from); e.read != nil && wasReset(to) {
			e.read, e.write = nil, e.read
		}
		return e
	}
	source := noting{Reader: from}
	if e.moved, e.write = io.Copy(to, &source); source.err != nil {
		e.read, e.write = source.err, nil
	}
	return e
}

// noting is a reader that keeps its error.
type noting struct {
	io.Reader
	err error
}

func (r *noting) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != io.EOF {
		r.err = err
	}
	return n, err
}

// settle passes on how the first direction has ended, and then how the other one does.
func (e ending) settle(other <-chan ending) {
	switch {
	case e.read != nil:
		passReset(e.from, e.to)
	case e.write != nil: // a pod that has heard enough may have answered before
		_ = e.to.SetReadDeadline(time.Now().Add(lastWordsMax))
		_ = e.from.SetWriteDeadline(time.Now().Add(lastWordsMax))
		if back := <-other; back.read == nil && back.write == nil && closedFirst(e.to, e.write) {
			closeWrite(e.from)
		}
		passReset(e.to, e.from)
	case wasReset(e.from): // a socket reports its reset once. If a write has got that, the read looks like an end
		_ = e.to.SetReadDeadline(time.Now())
		if back := <-other; closedFirst(e.from, back.write) {
			closeWrite(e.to)
		}
		passReset(e.from, e.to)
	default:
		closeWrite(e.to)
		_ = e.to.SetReadDeadline(time.Now().Add(halfOpenMax))
		back := <-other
		for errors.Is(back.read, os.ErrDeadlineExceeded) && back.moved > 0 {
			_ = e.to.SetReadDeadline(time.Now().Add(halfOpenMax))
			back = pour(e.to, e.from)
		}
		switch {
		case back.read != nil:
			passReset(e.to, e.from)
		case back.write != nil:
			passReset(e.from, e.to)
		default:
			closeWrite(e.from)
		}
	}
}

// closedFirst reports whether the other side had closed in good order before the connection broke. c has been read to its end,
// and write is the error of writing to it, if any.
func closedFirst(c net.Conn, write error) bool {
	// Splice drops an error that comes after it has moved some bytes. The next write then gets EPIPE, as if after a close.
	if socket, plain := c.(*net.TCPConn); plain {
		if fin, known := gotFIN(socket); known {
			return fin
		}
	}
	return !errors.Is(write, syscall.ECONNRESET) && !errors.Is(write, syscall.ETIMEDOUT) && !errors.Is(write, net.ErrClosed)
}

func closeWrite(c net.Conn) {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
}

// passReset ends the other side of a broken connection. A reset discards what the kernel has not sent, so that goes first.
func passReset(broken, other net.Conn) {
	for began, pause := time.Now(), time.Millisecond; unsent(other) && time.Since(began) < lastWordsMax; pause = min(2*pause, 100*time.Millisecond) {
		time.Sleep(pause)
	}
	Abort(other)
	Abort(broken)
}

// Abort resets a connection, so that the other side does not take what it has for all.
func Abort(c net.Conn) {
	switch c := c.(type) {
	case *net.TCPConn:
		_ = c.SetLinger(0)
	case interface{ Reset() error }:
		_ = c.Reset()
	}
	_ = c.Close()
}
