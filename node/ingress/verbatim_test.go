package ingress

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"holon/node/acme"
	"holon/node/network"
)

// rawPod hands each connection to a function.
func (w *world) rawPod(service string, serve func(c *net.TCPConn, in *bufio.Reader)) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		w.t.Fatal(err)
	}
	w.pods.Store("shop/"+service, l.Addr().String())
	w.t.Cleanup(func() { _ = l.Close() })
	w.runs.Go(func() {
		for {
			c, err := l.AcceptTCP()
			if err != nil {
				return
			}
			w.runs.Go(func() { defer c.Close(); serve(c, bufio.NewReader(c)) })
		}
	})
}

func readHead(in *bufio.Reader) (head string) {
	for {
		line, err := in.ReadString('\n')
		if err != nil || line == "\r\n" {
			return head
		}
		head += line
	}
}

// TestMessagesPassAsTheyCame: on both ways to a pod, with and without TLS, and for each request of a connection.
func TestMessagesPassAsTheyCame(t *testing.T) {
	w := newWorld(t, object("x", 0, nil, "shop.example Prefix / web:80"))
	heard := make(chan string, 1)
	w.rawPod("web:80", func(c *net.TCPConn, in *bufio.Reader) {
		for head := readHead(in); head != ""; head = readHead(in) {
			heard <- head
			say(c, "HTTP/1.1 200 OK\r\nETag: 1\r\nx-amz-id: 2\r\nPragma: no-cache\r\ncontent-length: 6\r\n\r\n<html>")
		}
	})
	for _, c := range []net.Conn{w.from(1, w.plain), tls.Client(w.from(1, w.secure), &tls.Config{InsecureSkipVerify: true})} {
		in := bufio.NewReader(c)
		for _, method := range []string{"GET", "POST"} {
			for sent, want := range map[string]string{
				"/a%2Fb/c|d": "", "/%2f/{id}/x^2": "", "/ü/%41?ü&a=%zz;b": "", "/a?": "", "//a/../b%2F": "", `/a\b"`: "",
				"/a#/../b": "/a%23/../b", "http://shop.example/a%2F|": "/a%2F|", "http://shop.example?a": "/?a",
			} {
				const header = "SOAPAction: a\r\nuser-agent: b\r\nPragma: no-cache\r\nProxy-Authorization: c\r\n"
				say(c, method+" "+sent+" HTTP/1.1\r\nhost: shop.example\r\nx-real-ip: forged\r\n"+header+"\r\n")
				answer := readHead(in)
				if _, err := in.Discard(6); err != nil || !strings.HasPrefix(answer, "HTTP/1.1 200") {
					t.Fatal(sent, answer, err)
				}
				if want == "" {
					want = sent
				}
				request := <-heard
				for line := range strings.Lines(method + " " + want + " HTTP/1.1\r\nX-Real-IP: 127.0.0.1\r\n" + header) {
					if !strings.Contains(request, line) {
						t.Errorf("the pod misses %q in\n%s", line, request)
					}
				}
				if !strings.Contains(answer, "\nETag: 1\r") || !strings.Contains(answer, "\nx-amz-id: 2\r") {
					t.Errorf("the client gets\n%s", answer)
				}
				for _, added := range []string{"content-type", "cache-control", "forged", "go-http-client"} {
					if strings.Contains(strings.ToLower(request+answer), added) {
						t.Errorf("%s is added to\n%s\n%s", added, request, answer)
					}
				}
			}
		}
	}
	if _, text, h := w.ask("GET https://shop.example/", nil); text != "<html>" || h["Content-Type"] != nil || h.Get("Etag") != "1" {
		t.Errorf("by HTTP/2: %s, %v", text, h)
	}
}

func TestSpellingsAreBounded(t *testing.T) {
	var s speller
	s.see([]byte("GET / HTTP/1.1\r\n" + strings.Repeat(strings.Repeat("a", 999)+": b\r\n", 999)))
	if n := len(s.spelling()); n > spelledMax+nameMax+1 {
		t.Errorf("%d bytes", n)
	}
}

func TestOwnPagesRepeatNothing(t *testing.T) {
	w := newWorld(t)
	w.Apply([]network.Ingress{{
		Thumbprint: "print", Certificates: []network.Certificate{{Hosts: []string{"shop.example"}}},
		Rules: []network.HTTPRule{{Host: "hidden.example", Match: network.PathExact, Path: "/"}},
	}, {Thumbprint: "younger", Certificates: []network.Certificate{{Hosts: []string{"shop.example"}}}}})
	if _, text, h := w.ask("GET http://shop.example"+acme.Path+"a-B_1", nil); text != "a-B_1.print" || h.Get("Content-Type") != "text/plain" {
		t.Errorf("%s, %v", text, h)
	}
	if status, text, _ := w.ask("GET http://shop.example"+acme.Path+"%3Ch1%3E", nil); status != 404 || strings.Contains(text, "h1") ||
		strings.Contains(text, "example") {
		t.Errorf("%d %s", status, text)
	}
}

func TestBehindAProxy(t *testing.T) {
	w := newWorld(t, object("x", 0, with("force-ssl-redirect: true\nwhitelist-source-range: 192.0.2.9"), "shop.example Prefix / web:80"))
	w.pod("web:80", echo)
	const ask = "GET http://shop.example/\nX-Forwarded-For: 192.0.2.9\nX-Forwarded-Proto: https\nX-Forwarded-Host: outer.example\nForwarded: by=a"
	if status, _, _ := w.ask(ask, nil); status != http.StatusPermanentRedirect {
		t.Errorf("a stranger is believed: %d", status)
	}
	w.Settle(network.Place{Web: network.Web{Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}})
	_, text, _ := w.ask(ask, nil)
	for _, line := range []string{"X-Real-Ip: 192.0.2.9", "X-Forwarded-Port: 443", "X-Forwarded-Host: outer.example", "Forwarded: by=a"} {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("no %s in\n%s", line, text)
		}
	}
}

func TestPlainHTTPAtTheSecurePort(t *testing.T) {
	w := newWorld(t)
	if got := statusOn(w.from(1, w.secure), get("/")); got != http.StatusBadRequest {
		t.Error(got)
	}
}

// ending reads to the end, and says how that came.
func ending(r io.Reader) string {
	text, err := io.ReadAll(r)
	return fmt.Sprintf("%s reset=%v", text, err != nil)
}

func TestTunnelsEndAsTheyWereEnded(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: x\r\n\r\n"
	for _, secure := range []bool{false, true} {
		for _, how := range []string{"client closes half", "pod closes half", "client resets", "pod resets"} {
			w := newWorld(t, object("x", 0, nil, "shop.example Prefix / web:80"))
			pods := make(chan *net.TCPConn)
			w.rawPod("web:80", func(c *net.TCPConn, in *bufio.Reader) {
				readHead(in)
				say(c, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade)
				pods <- c
				<-t.Context().Done()
			})
			socket := w.from(1, map[bool]string{false: w.plain, true: w.secure}[secure])
			client := net.Conn(socket)
			if secure {
				client = tls.Client(socket, &tls.Config{InsecureSkipVerify: true})
			}
			say(client, "GET / HTTP/1.1\r\nHost: shop.example\r\n"+upgrade+"ahead")
			pod, in, ahead := <-pods, bufio.NewReader(client), make([]byte, 5)
			if _, err := io.ReadFull(pod, ahead); string(ahead) != "ahead" || !strings.HasPrefix(readHead(in), "HTTP/1.1 101") {
				t.Fatal(string(ahead), err)
			}
			var got, want string
			switch how {
			case "client closes half":
				_ = closeWrite(client)
				say(pod, ending(pod))
				_ = pod.Close()
				got, want = ending(in), " reset=false reset=false"
			case "pod closes half":
				_ = pod.CloseWrite()
				say(client, ending(in))
				_ = client.Close()
				got, want = ending(pod), " reset=false reset=false"
			case "client resets":
				reset(socket)
				got, want = ending(pod), " reset=true"
			case "pod resets":
				reset(pod)
				got, want = ending(in), " reset=true"
			}
			if got != want {
				t.Errorf("%s, TLS %v: %q, want %q", how, secure, got, want)
			}
		}
	}
}

// A proxy in front, such as nginx, asks by HTTP/1.0, where nothing else tells a part of an answer from the whole.
func TestABrokenAnswerResetsAnOldClient(t *testing.T) {
	w := newWorld(t, object("x", 0, nil, "shop.example Prefix / web:80"))
	w.rawPod("web:80", func(c *net.TCPConn, in *bufio.Reader) {
		readHead(in)
		say(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n")
	})
	c := w.from(1, w.plain)
	if say(c, "GET / HTTP/1.0\r\nHost: shop.example\r\n\r\n"); !strings.HasSuffix(ending(c), "reset=true") {
		t.Error("it looks whole")
	}
}

func TestNoTunnelForHTTP2(t *testing.T) {
	w := newWorld(t, object("x", 0, nil, "shop.example Prefix / web:80"))
	w.pod("web:80", echo)
	if status, text, _ := w.ask("GET http://shop.example/\nConnection: Upgrade\nUpgrade: h2c", nil); status != 200 || strings.Contains(text, "h2c") {
		t.Errorf("%d %s", status, text)
	}
}
