package ingress

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/network"
)

func (w *world) await(what string, so func(b *bounds) bool) {
	w.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		w.bounds.mu.Lock()
		done := so(&w.bounds)
		w.bounds.mu.Unlock()
		if done {
			return
		} else if time.Now().After(end) {
			w.t.Fatal("never so: ", what)
		}
	}
}

func (w *world) awaitHeld(waiting, requests int) {
	w.t.Helper()
	w.await(fmt.Sprint(waiting, " wait, ", requests, " ask"), func(b *bounds) bool {
		return b.waiting.used == waiting && b.clients.used == requests && b.services.used == requests
	})
}

func (w *world) limit(most capacity) {
	w.bounds.mu.Lock()
	defer w.bounds.mu.Unlock()
	w.bounds.max = most
}

// from connects as the client 127.0.0.N.
func (w *world) from(n byte, to string) *net.TCPConn {
	w.t.Helper()
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, n)}}).Dial("tcp", to)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return c.(*net.TCPConn)
}

// statusOn is 0 if the connection ends without an answer.
func statusOn(c net.Conn, request string) int {
	say(c, request)
	answer, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	return answer.StatusCode
}

func get(path string) string { return "GET " + path + " HTTP/1.1\r\nHost: shop.example\r\n\r\n" }

func TestIdleConnectionsMakeRoom(t *testing.T) {
	w := newWorld(t, object("x", 0, nil, "shop.example Prefix /slow web:80"))
	w.limit(capacity{waiting: 6, waitingEach: 4, requests: 10})
	further := make(chan struct{})
	w.pod("web:80", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-further:
		case <-r.Context().Done():
		}
	})
	busy, modest := w.from(2, w.plain), w.from(3, w.plain)
	say(busy, get("/slow"))
	w.awaitHeld(1, 1)
	var greedy []net.Conn
	for i := range 20 {
		if greedy = append(greedy, w.from(2, w.plain)); statusOn(greedy[i], get("/")) != 404 {
			t.Fatalf("connection %d is not served", i)
		}
		w.awaitHeld(1+min(i+1, 4), 1)
	}
	for n := range byte(3) { // the table is full after the first
		if statusOn(w.from(4+n, w.plain), get("/")) != 404 {
			t.Fatal("another client is not served")
		}
		w.awaitHeld(6, 1)
	}
	if first, last := statusOn(greedy[17], get("/")), statusOn(greedy[18], get("/")); first != 0 || last != 404 {
		t.Errorf("the greedy client should have its last two: %d, %d", first, last)
	}
	if statusOn(modest, get("/")) != 404 {
		t.Error("the client with one connection has lost it")
	}
	if close(further); statusOn(busy, "") != 200 {
		t.Error("a request was broken off for an idle connection")
	}
}

func TestAProxyMayKeepMoreConnections(t *testing.T) {
	w := newWorld(t)
	w.Settle(network.Place{Web: network.Web{Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")}}})
	w.limit(capacity{waiting: 6, waitingEach: 2, requests: 1})
	for range 5 {
		w.from(2, w.plain)
	}
	w.awaitHeld(5, 0)
}

// TestUnfinishedHeadersAreBounded: by every way in which a header can come.
func TestUnfinishedHeadersAreBounded(t *testing.T) {
	long := "GET / HTTP/1.1\r\nHost: x\r\nA: " + strings.Repeat("a", 40<<10)
	record := func(payload string) string {
		return "\x16\x03\x01\x40\x00" + payload + strings.Repeat("\x00", 16<<10-len(payload))
	}
	secured := func(c net.Conn) net.Conn { return tls.Client(c, &tls.Config{InsecureSkipVerify: true}) }
	for name, begin := range map[string]func(w *world) (net.Conn, string){
		"one long line": func(w *world) (net.Conn, string) { return w.from(2, w.plain), long },
		"many lines": func(w *world) (net.Conn, string) {
			return w.from(2, w.plain), "GET / HTTP/1.1\r\n" + strings.Repeat("a:\n", 700)
		},
		"a second request": func(w *world) (net.Conn, string) {
			c := w.from(2, w.plain)
			statusOn(c, get("/"))
			return c, long
		},
		"over TLS": func(w *world) (net.Conn, string) { return secured(w.from(2, w.secure)), long },
		"a handshake": func(w *world) (net.Conn, string) {
			return w.from(2, w.secure), record("\x01\x00\xf0\x00") + record("") + record("")
		},
		"HTTP/2": func(w *world) (net.Conn, string) {
			const settings, headers = "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "\x00\x00\x01\x01\x00\x00\x00\x00\x01\x82"
			return secured(w.from(2, w.secure)), http2Preface + settings + headers
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.limit(capacity{waiting: 100, waitingEach: 100, headerBytes: 200 << 10, requests: 100})
			modest := w.from(3, w.plain)
			say(modest, long[:10<<10])
			w.await("the first header is counted", func(b *bounds) bool { return b.headers.used > 0 })
			var first net.Conn
			for i := range 10 {
				c, text := begin(w)
				if say(c, text); i == 0 {
					first = c
					w.await("the second header is counted", func(b *bounds) bool { return len(b.headers.of) == 2 })
				}
			}
			if _, err := io.Copy(io.Discard, first); os.IsTimeout(err) {
				t.Error("the oldest header of the greedy client is kept")
			}
			if statusOn(modest, "\r\n\r\n") != 404 {
				t.Error("the other client is not served")
			}
		})
	}
}

func TestRequestsAreBounded(t *testing.T) {
	w := newWorld(t, object("x", 0, nil, "shop.example Prefix /stuck stuck:80", "shop.example Prefix / web:80"))
	w.limit(capacity{waiting: 100, waitingEach: 100, headerBytes: 1 << 20, requests: 4})
	w.pod("stuck:80", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	w.pod("web:80", echo)
	first := w.from(2, w.plain)
	say(first, get("/stuck"))
	w.awaitHeld(0, 1)
	say(w.from(2, w.plain), strings.Replace(get("/stuck"), "Host", "A: "+strings.Repeat("a", 2*headerUnit)+"\r\nHost", 1))
	w.awaitHeld(0, 4)
	if got := statusOn(w.from(2, w.plain), get("/stuck")); got != 503 {
		t.Errorf("one more of the same gets %d", got)
	}
	if other, oldest := statusOn(w.from(3, w.plain), get("/")), statusOn(first, ""); other != 200 || oldest != 0 {
		t.Errorf("another client gets %d, and the oldest request %d", other, oldest)
	}
}

// TestWhoMakesRoom: a request is a client and a Service, and the first ones are the idlest.
func TestWhoMakesRoom(t *testing.T) {
	crowd := func(service string, n int) (all []string) {
		for i := range n {
			all = append(all, fmt.Sprint(10+i, " ", service))
		}
		return all
	}
	times := func(request string, n int) []string { return slices.Repeat([]string{request}, n) }
	for name, c := range map[string]struct {
		held     []string
		next     string
		displace int // -1: none, so it is refused
	}{
		"a greedy client for another":          {append(crowd("a", 8), times("1 a", 120)...), "2 a", 8},
		"a greedy client for itself":           {append(crowd("a", 8), times("1 a", 120)...), "1 a", -1},
		"a greedy client for another Service":  {append(crowd("a", 8), times("1 a", 120)...), "1 b", 8},
		"a stuck Service for another":          {append(times("1 b", 1), crowd("a", 127)...), "2 b", 1},
		"a stuck Service for one more of it":   {crowd("a", 128), "2 a", -1},
		"nobody for a client that has as many": {append(times("1 a", 64), times("2 b", 64)...), "2 b", -1},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, displaced := bounds{max: capacity{requests: 128}, log: slog.New(slog.DiscardHandler)}, -1
			ask := func(i int, request string) bool {
				client, service, _ := strings.Cut(request, " ")
				socket, _ := net.Pipe()
				time.Sleep(time.Second)
				return b.admit(&seat{
					conn: &clientConn{socket: socket, cancel: func() { displaced = i }}, weight: 1,
					client: netip.MustParsePrefix("10.0.0." + client + "/32"), service: [2]string{"shop", service},
				})
			}
			for i, request := range c.held {
				ask(i, request)
			}
			if admitted := ask(len(c.held), c.next); displaced != c.displace || admitted != (c.displace >= 0) {
				t.Errorf("%s: admitted %v, in place of %d", name, admitted, displaced)
			}
		})
	}
}

func TestACrowdFreesNobodyOfARateLimit(t *testing.T) {
	all, _ := compiled(t, object("x", 0, with("limit-rpm: 1"), "shop.example Prefix / web:80"))
	var l limits
	now, eager, next := time.Unix(1e9, 0), netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("10.0.0.0")
	for l.admit(&all[0], eager, now) {
	}
	for range visitorsMax + 1 {
		next = next.Next()
		l.admit(&all[0], next, now)
	}
	if len(l.until) > visitorsMax || l.admit(&all[0], eager, now) {
		t.Errorf("%d visitors are known, and the eager one is admitted or they are too many", len(l.until))
	}
}
