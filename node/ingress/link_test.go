package ingress

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/network"
)

// Pods of other hosts are reached through TLS, where stray bytes wait in the socket below.
func TestStrayBytesBelowTLSAreNoticed(t *testing.T) {
	pod := httptest.NewUnstartedServer(http.NotFoundHandler())
	pod.TLS = &tls.Config{SessionTicketsDisabled: true}
	pod.StartTLS()
	defer pod.Close()
	c, err := tls.Dial("tcp", pod.Listener.Addr().String(), pod.Client().Transport.(*http.Transport).TLSClientConfig)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if !silent(c) {
		t.Fatal("a new connection is not silent")
	}
	io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	for end := time.Now().Add(time.Minute); silent(c); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("an answer that nobody has read goes unnoticed")
		}
	}
}

// What a pod sends beyond its answer must not become the answer to another client.
func TestStrayBytesAreNoAnswer(t *testing.T) {
	const answer, stray = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi", "HTTP/1.1 408 Timeout\r\nContent-Length: 0\r\n\r\n"
	for _, c := range []struct{ first, later string }{{answer + stray, ""}, {answer, stray}} {
		w := newWorld(t, object("x", 0, nil, "shop.example Prefix / web:80"))
		conns := make(chan net.Conn, 1)
		w.pod("web:80", func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			say(conn, c.first)
			conns <- conn
		})
		for range 200 { // net/http alone loses this race now and then
			got := httptest.NewRecorder()
			if w.ServeHTTP(got, httptest.NewRequest("GET", "http://shop.example/", nil)); got.Code != 200 {
				t.Fatalf("%q: status %d", c, got.Code)
			}
			conn := <-conns
			t.Cleanup(func() { _ = conn.Close() })
			say(conn, c.later)
		}
	}
}

// roundTrip sends a request over p and reads the answer.
func roundTrip(t *testing.T, p *pods, service int) {
	ctx, end := context.WithCancelCause(t.Context())
	defer end(nil)
	e := &exchange{route: &Route{Ingress: &network.Ingress{}}, to: backend{"shop", "web", "", int32(service + 1)}}
	e.route.Ingress.Options.Connect = time.Minute
	e.pod.start(end, time.Minute)
	r, _ := http.NewRequestWithContext(context.WithValue(ctx, exchangeKey{}, e), "GET", "http://"+e.to.address(), nil)
	if answer, err := p.RoundTrip(r); err != nil || answer.StatusCode != 204 {
		t.Errorf("%v, %v", answer, err)
	}
}

func TestIdleConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open, dials, takes atomic.Int64
		p := newPods(func(context.Context, backend) (net.Conn, error) {
			here, there := net.Pipe()
			open.Add(1)
			// Each pod answers at an instant of its own. net/http pools a connection before it hands over an answer without a body,
			// and fails that request if podIdleMax others are pooled in between.
			turn := dials.Add(1)
			go func() {
				defer open.Add(-1)
				for in := bufio.NewReader(there); ; say(there, "HTTP/1.1 204 No Content\r\n\r\n") {
					if _, err := http.ReadRequest(in); err != nil {
						return
					}
					time.Sleep(time.Duration(takes.Load() + turn))
				}
			}()
			return here, nil
		})
		defer p.close() // the bubble ends only if this closes the last one
		burst := func(services, each int) {
			var all sync.WaitGroup
			for i := range services * each {
				all.Go(func() { roundTrip(t, p, i%services) })
			}
			all.Wait()
		}
		expect := func(what string, n *atomic.Int64, want int64) {
			t.Helper()
			if synctest.Wait(); n.Load() != want {
				t.Errorf("%d %s, want %d", n.Load(), what, want)
			}
		}
		takes.Store(int64(time.Millisecond))
		burst(1, 2*podIdleEach)
		expect("are open", &open, podIdleEach)
		burst(2*podIdleMax, 1)
		expect("are open", &open, podIdleMax)
		time.Sleep(podIdle)
		expect("are open", &open, 0)

		// A connection that is busy whenever the idle ones are dropped is still replaced.
		dials.Store(0)
		takes.Store(int64(podRenew))
		burst(1, 1)
		p.renewed.Store(time.Now().Unix())
		takes.Store(0)
		burst(1, 1)
		burst(1, 1)
		expect("were opened", &dials, 2)
		expect("are open", &open, 1)
	})
}

// The check for stray bytes interrupts a read, which must not break a connection with TLS.
func TestConnectionsWithTLSAreReused(t *testing.T) {
	w := newWorld(t, object("x", 0, with("backend-protocol: HTTPS"), "shop.example Prefix / web:443"))
	w.pod("web:443", echo)
	w.ask("GET http://shop.example/", nil) // drops idle ones
	w.dials.Store(0)
	for range 20 {
		if status, text, _ := w.ask("POST http://shop.example/", strings.NewReader("x")); status != 200 {
			t.Fatal(status, text)
		}
	}
	if n := w.dials.Load(); n > 1 {
		t.Errorf("%d connections for 20 requests", n)
	}
}
