package session

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"

	"holon/runtime"
)

// dialled is a runtime of which nothing but a port of a pod is wanted.
type dialled struct {
	runtime.Runtime
	dial func() (net.Conn, error)
}

func (d dialled) Dial(context.Context, runtime.RunID, int) (net.Conn, error) { return d.dial() }

func forwarded(t *testing.T, said string, dial func() (net.Conn, error)) (heard string, err error) {
	t.Helper()
	n := &Broker{cfg: Config{Runtime: dialled{dial: dial}}}
	var out bytes.Buffer
	err = n.forward(t.Context(), sessionRequest{Port: 80}, strings.NewReader(said), &out)
	return out.String(), err
}

// resets says something and resets its connection.
type resets struct {
	net.Conn
	words io.Reader
}

func (r *resets) Read(p []byte) (int, error) {
	if n, err := r.words.Read(p); err == nil {
		return n, nil
	}
	return 0, fmt.Errorf("read: %w", syscall.ECONNRESET)
}

// TestAResetEndsOneConnection: clients take an error in words for the end of all connections,
// so how a program ends one is none; that it was not there is.
func TestAResetEndsOneConnection(t *testing.T) {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	heard, err := forwarded(t, "hello", func() (net.Conn, error) { return &resets{near, strings.NewReader("bye")}, nil })
	if heard != "bye" || err != nil {
		t.Errorf("a connection that is reset: %q, %v", heard, err)
	}
	if _, err := forwarded(t, "hello", func() (net.Conn, error) { return nil, syscall.ECONNREFUSED }); err == nil {
		t.Error("nobody listens, and nobody says so")
	}
}

// TestAHalfClosedConnectionIsAnswered: a program that waits for the end of its input answers
// after it.
func TestAHalfClosedConnectionIsAnswered(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		all, _ := io.ReadAll(conn)
		fmt.Fprintf(conn, "%d bytes", len(all))
	}()
	heard, err := forwarded(t, "hello", func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) })
	if heard != "5 bytes" || err != nil {
		t.Errorf("%q, %v", heard, err)
	}
}
