package ingress

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// transcript is what a client gets for a request.
func (w *world) transcript(request string) (text string) {
	c, err := net.Dial("tcp", w.plain)
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	say(c, strings.ReplaceAll(request+"\n\n", "\n", "\r\n"))
	for in, status := bufio.NewReader(c), 0; status < 200; {
		answer, err := http.ReadResponse(in, &http.Request{Method: strings.Fields(request)[0]})
		if err != nil {
			return "broken off"
		}
		body, err := io.ReadAll(answer.Body)
		if err != nil {
			return "broken off"
		}
		answer.Header.Del("Date")
		status, text = answer.StatusCode, text+fmt.Sprintln(answer.Status, answer.Header, string(body), answer.Trailer)
	}
	return text
}

var rewrite = flag.Bool("rewrite", false, "write testdata/forwarded.txt again")

// What pods and clients see of unusual requests and answers is recorded in testdata/forwarded.txt.
func TestWhatIsForwarded(t *testing.T) {
	w := newWorld(t, object("x", 0, nil, "shop.example Prefix / web:80"),
		object("y", 0, with("rewrite-target: /new/$1\nupstream-vhost: inner\nenable-cors: true"), "api.example Prefix /old/(.*) web:80"))
	var heard, says atomic.Value
	large, server := strings.Repeat("x", 300000), w.plain
	w.pod("web:80", func(w http.ResponseWriter, r *http.Request) {
		if _, port, _ := net.SplitHostPort(server); r.Header.Get("X-Forwarded-Port") == port {
			r.Header.Set("X-Forwarded-Port", "(port)")
		}
		heard.Store(fmt.Sprintln(r.Method, r.RequestURI, r.Host, r.Header))
		c, _, _ := http.NewResponseController(w).Hijack()
		say(c, strings.ReplaceAll(says.Load().(string), "\n", "\r\n"))
		_ = c.Close()
	})
	var got strings.Builder
	record := func(request, answer string) {
		says.Store(answer)
		client := strings.Replace(w.transcript(request+"\nX-Request-ID: 1"), large, "(large)", 1)
		fmt.Fprintf(&got, "%q\n%.120q\n  pod:    %q\n  client: %q\n\n", request, answer, heard.Swap(""), client)
	}
	const get, ok = "GET / HTTP/1.1\nHost: shop.example", "HTTP/1.1 200 OK\nContent-Type: a/b\n"
	for _, request := range []string{
		"HEAD / HTTP/1.1\nHost: shop.example",
		"GET /a%2Fb/%0D%0A/ü?x=%zz;y HTTP/1.0\nHost: shop.example:80",
		"GET http://shop.example? HTTP/1.1\nHost: other",
		"GET /old/a%20b?c HTTP/1.1\nHost: api.example\nOrigin: https://x",
		get + "\nCookie: a\nCookie: b\nUser-Agent: c\nEmpty:\nContent-Length: 0",
		get + "\nConnection: close, secret, X-Real-IP\nSecret: 1\nKeep-Alive: 1\nProxy-Authorization: 1",
		get + "\nX-Real-IP: 1\nX_Real_IP: 1\nForwarded: 1\nX-Forwarded-For: 1\nX-Forwarded-For: 2\nProxy: 1\nSSL-Client-DN: 1",
	} {
		record(request, ok+"Vary: a\nAccess-Control-Allow-Origin: b\nContent-Length: 2\n\nhi")
	}
	for _, answer := range []string{
		ok + "\nuntil the end",
		ok + "Set-Cookie: a\nSet-Cookie: b\nConnection: secret\nSecret: 1\nKeep-Alive: 1\nContent-Length: 0\n\n",
		ok + "Content-Length: 300000\n\n" + large,
		ok + "Transfer-Encoding: chunked\nTrailer: Sum\n\n2\nhi\n0\nSum: 1\n\n",
		ok + "Transfer-Encoding: chunked\n\n2\nhi\n0\nSum: 1\n\n",
		ok + "Transfer-Encoding: chunked\n\n2\nhi\n",
		ok + "Content-Length: 3\n\nhi",
		ok + "Content-Length: 1\nContent-Length: 2\n\nhi",
		ok + "Large: " + strings.Repeat("x", 2*podHeaderMax) + "\n\n",
		"HTTP/1.1 103 Early Hints\nLink: a\n\n" + ok + "\nhi",
		"HTTP/1.1 101 Switching Protocols\nConnection: upgrade\nUpgrade: x\n\n",
		"HTTP/1.1 304 Not Modified\nContent-Length: 2\n\n",
		"nonsense\n", "",
	} {
		record(get, answer)
	}
	const file = "testdata/forwarded.txt"
	if *rewrite {
		if err := os.WriteFile(file, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil || string(want) != got.String() {
		t.Errorf("%s differs (%v); run with -rewrite and read the diff. Now:\n%s", file, err, &got)
	}
}
