package ingress

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// pipes is a listener in memory, so that hours pass at once in a bubble of testing/synctest.
type pipes struct {
	conns chan net.Conn
	ended chan struct{}
	once  sync.Once
}

func newPipes() *pipes { return &pipes{conns: make(chan net.Conn), ended: make(chan struct{})} }

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.ended:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error   { p.once.Do(func() { close(p.ended) }); return nil }
func (p *pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p *pipes) dial(ctx context.Context) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- there:
		return here, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// TestPatience: who is slow is waited for as long as is said, and not longer.
func TestPatience(t *testing.T) {
	const ask = "GET / HTTP/1.1\r\nHost: shop.example\r\n\r\n"
	for name, c := range map[string]struct {
		pod    http.HandlerFunc // nil: nobody answers at all
		client func(c net.Conn) // says something, and is done
		want   string           // in what comes back
		after  time.Duration    // the last of it
	}{
		"a header that never ends": {echo, func(c net.Conn) { say(c, "GET / HTTP/1.1\r\n") }, "", headerTimeout},
		"no second request": {
			echo, func(c net.Conn) { say(c, ask) }, "200 OK", idleTimeout,
		},
		"a body that stops": {
			echoBody, func(c net.Conn) {
				say(c, "POST / HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 9\r\n\r\n123")
			}, "408 Request Timeout", pieceTimeout + headerTimeout, // the rest of the body is awaited once more
		},
		"a body that stops, and nobody wants": {
			echoBody, func(c net.Conn) {
				say(c, "POST / HTTP/1.1\r\nHost: closed.example\r\nContent-Length: 9\r\n\r\n123")
			}, "403 Forbidden", headerTimeout,
		},
		"the rest of a body that a pod did not wait for": {
			func(w http.ResponseWriter, _ *http.Request) {
				_ = http.NewResponseController(w).EnableFullDuplex()
				_, _ = io.WriteString(w, "no")
			}, func(c net.Conn) {
				say(c, "POST / HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 999\r\n\r\n123")
				time.Sleep(headerTimeout + time.Second)
				say(c, "GET /smuggled HTTP/1.1\r\nHost: shop.example\r\n\r\n")
			}, "Connection: close\r\n", headerTimeout,
		},
		"a body in slow pieces": {
			echoBody, func(c net.Conn) {
				say(c, "POST / HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 3\r\nConnection: close\r\n\r\n")
				for range 3 {
					time.Sleep(pieceTimeout - time.Second)
					say(c, "x")
				}
			}, "xxx", 3 * (pieceTimeout - time.Second),
		},
		"a pod that cannot be reached": {nil, func(c net.Conn) { say(c, closing(ask)) }, "504 Gateway Timeout", 5 * time.Second},
		"a pod that says nothing": {
			func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, func(c net.Conn) { say(c, closing(ask)) },
			"504 Gateway Timeout", 2 * time.Minute,
		},
		"a pod that thinks for long about a body": {
			func(w http.ResponseWriter, r *http.Request) { echoLate(w, r, 119*time.Second) }, func(c net.Conn) {
				say(c, "POST / HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 3\r\nConnection: close\r\n\r\nxyz")
			}, "xyz", 119 * time.Second,
		},
		"an answer in slow pieces": {
			func(w http.ResponseWriter, r *http.Request) {
				for range 3 {
					_, _ = io.WriteString(w, "x")
					_ = http.NewResponseController(w).Flush()
					time.Sleep(119 * time.Second)
				}
			}, func(c net.Conn) { say(c, closing(ask)) }, "1\r\nx\r\n1\r\nx\r\n1\r\nx\r\n0\r\n", 3 * 119 * time.Second,
		},
		"an answer that stops": {
			func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.WriteString(w, "x")
				_ = http.NewResponseController(w).Flush()
				<-r.Context().Done()
			}, func(c net.Conn) { say(c, closing(ask)) }, "1\r\nx\r\n", 2 * time.Minute,
		},
		"a tunnel that is silent": {
			func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Connection", "Upgrade")
				w.Header().Set("Upgrade", "x")
				w.WriteHeader(http.StatusSwitchingProtocols)
				c, _, err := http.NewResponseController(w).Hijack()
				if err == nil {
					defer c.Close()
					_, _ = io.Copy(c, c)
				}
			}, func(c net.Conn) {
				say(c, "GET / HTTP/1.1\r\nHost: shop.example\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
				time.Sleep(119 * time.Second)
				say(c, "hello")
			}, "hello", (119 + 120) * time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				at := serve(t, c.pod)
				conn, err := at.dial(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				var client sync.WaitGroup
				defer client.Wait()
				defer conn.Close()
				began := time.Now()
				client.Go(func() { c.client(conn) })
				got, _ := io.ReadAll(conn)
				took := time.Since(began)
				if !strings.Contains(string(got), c.want) || took.Truncate(time.Second) != c.after || strings.Count(string(got), "HTTP/1.1") > 1 {
					t.Errorf("after %v, want %v with %q:\n%s", took, c.after, c.want, got)
				}
			})
		})
	}
}

// TestSlowReader: a client that takes nothing is left, and so is its pod.
func TestSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := make(chan time.Time, 1)
		at := serve(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "begin")
			_ = http.NewResponseController(w).Flush()
			time.Sleep(time.Second) // a mutex of httputil's keeps time from passing in a bubble while the first piece is written
			_, _ = io.Copy(w, zeros{})
			left <- time.Now()
		})
		conn, err := at.dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		say(conn, "GET / HTTP/1.1\r\nHost: shop.example\r\n\r\n")
		for in := bufio.NewReader(conn); ; {
			if line, err := in.ReadString('\n'); err != nil || strings.HasPrefix(line, "begin") {
				break
			}
		}
		began := time.Now()
		if took := (<-left).Sub(began).Round(time.Second); took != pieceTimeout+time.Second {
			t.Errorf("after %v", took)
		}
	})
}

// TestSlowStreams: deadlines of HTTP/2 end a stream even where nobody waits for the client just then.
func TestSlowStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = pieceTimeout + 40*time.Second
		at := serve(t, func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(pause)
			text, _ := io.ReadAll(r.Body)
			for _, piece := range strings.Fields(string(text)) {
				_, _ = io.WriteString(w, piece)
				_ = http.NewResponseController(w).Flush()
				time.Sleep(pause)
			}
		})
		client := http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return at.dial(ctx) }, Protocols: &http.Protocols{},
		}
		client.Protocols.SetUnencryptedHTTP2(true)
		defer client.CloseIdleConnections()
		in, out := io.Pipe()
		var writer sync.WaitGroup
		defer writer.Wait()
		writer.Go(func() {
			_, _ = io.WriteString(out, "a"+strings.Repeat(" ", 1<<17)) // more than is kept on its way to the pod
			time.Sleep(pause + time.Second)
			_, _ = io.WriteString(out, "b")
			_ = out.Close()
		})
		r, _ := http.NewRequestWithContext(t.Context(), "POST", "http://shop.example", in)
		answer, err := client.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if text, err := io.ReadAll(answer.Body); string(text) != "ab" || err != nil {
			t.Errorf("%q, %v", text, err)
		}
	})
}

// TestSlowButReading: a client takes longer than a pod may, and the pod is not to blame.
func TestSlowButReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		at := serve(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "begin\n")
			_ = http.NewResponseController(w).Flush()
			time.Sleep(time.Second)
			_, _ = io.CopyN(w, zeros{}, size)
		})
		conn, err := at.dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		say(conn, "GET / HTTP/1.1\r\nHost: quick.example\r\nConnection: close\r\n\r\n")
		in := bufio.NewReader(conn)
		for line := ""; line != "begin\n"; {
			if line, err = in.ReadString('\n'); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(pieceTimeout / 2)
		if n, _ := io.Copy(io.Discard, in); n < size {
			t.Errorf("%d bytes", n)
		}
	})
}

func say(c net.Conn, text string) { _, _ = io.WriteString(c, text) }

func closing(ask string) string { return strings.TrimSuffix(ask, "\r\n") + "Connection: close\r\n\r\n" }

func echoBody(w http.ResponseWriter, r *http.Request) { echoLate(w, r, 0) }

func echoLate(w http.ResponseWriter, r *http.Request, after time.Duration) {
	text, err := io.ReadAll(r.Body)
	time.Sleep(after)
	if err == nil {
		_, _ = w.Write(text)
	}
}

// serve runs a server in front of a pod until the test ends. The pod may be silent for two minutes.
func serve(t *testing.T, pod http.HandlerFunc) *pipes {
	clients, pods := newPipes(), newPipes()
	behind := http.Server{Handler: pod, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0)}
	s := New(Config{
		Dial: func(ctx context.Context, _, _ string, _ int32) (net.Conn, error) { return pods.dial(ctx) },
		Log:  slog.New(slog.DiscardHandler),
	})
	all, _ := compiled(t, object("x", 0, with("proxy-read-timeout: 120\nproxy-send-timeout: 120"), "shop.example Prefix / web:80"),
		object("z", 0, with("proxy-read-timeout: 5"), "quick.example Prefix / web:80"),
		object("y", 0, with("whitelist-source-range: 10.0.0.0/8"), "closed.example Prefix / web:80"))
	s.Apply(all)
	var runs sync.WaitGroup
	if pod != nil {
		runs.Go(func() {
			if err := behind.Serve(pods); !errors.Is(err, http.ErrServerClosed) {
				t.Error(err)
			}
		})
	}
	runs.Go(func() {
		if err := s.Serve(clients); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		s.Shutdown(ctx)
		_ = behind.Close()
		runs.Wait()
	})
	return clients
}
