package api

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/internal/kube/route"
)

// onHTTP2 serves one handler over HTTP/2, as kubectl asks, and returns its answer. There
// is no socket in between: in a bubble no machine is too slow for a limit.
func onHTTP2(t *testing.T, handler http.HandlerFunc) *http.Response {
	t.Helper()
	near, far := net.Pipe()
	s := &httptest.Server{Listener: &oneConn{far, make(chan struct{}), sync.Once{}}, Config: &http.Server{Handler: handler}, EnableHTTP2: true}
	s.StartTLS()
	t.Cleanup(s.Close)
	s.Client().Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) { return near, nil }
	answer, err := s.Client().Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = answer.Body.Close() })
	if answer.ProtoMajor != 2 {
		t.Fatalf("answered over %s", answer.Proto)
	}
	return answer
}

// oneConn is a listener that accepts one connection.
type oneConn struct {
	conn   net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *oneConn) Accept() (net.Conn, error) {
	if c := l.conn; c != nil {
		l.conn = nil
		return c, nil
	}
	<-l.closed
	return nil, net.ErrClosed
}

func (l *oneConn) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *oneConn) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 443} }

// A stream in which nothing is written for longer than the limit goes on.
func TestQuietStreamOutlivesTheLimitOfAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = frameTimeout
		answer := onHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
			out := route.Timed(w, limit)
			for range 3 {
				if _, err := io.WriteString(out, "frame\n"); err != nil {
					t.Error(err)
				}
				if err := out.Flush(); err != nil {
					t.Error(err)
				}
				time.Sleep(5 * limit)
			}
		})
		if body, err := io.ReadAll(answer.Body); err != nil || string(body) != "frame\nframe\nframe\n" {
			t.Fatalf("%q, %v", body, err)
		}
	})
}

// A client that takes nothing does not hold the handler for ever.
func TestClientThatTakesNothingIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error)
		onHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
			out := route.Timed(w, frameTimeout)
			var err error
			for err == nil {
				if _, err = out.Write(bytes.Repeat([]byte("x"), 1<<16)); err == nil {
					err = out.Flush()
				}
			}
			ended <- err
		})
		if err := <-ended; err == nil {
			t.Fatal(err)
		}
	})
}
