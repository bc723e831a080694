package notify

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"net/url"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/internal/monitor/alerts"
)

const (
	password = "s3cret-word"
	topic    = "/s3cret-topic"
	nasty    = "é <!channel> @everyone ``` [a](http://b) =?utf-8?q?x?=\r\nBcc: eve@example.com\r\n.\r\n"
)

func deliveryTo(kind, url string) *delivery {
	d := &delivery{
		Spec: state.ReceiverSpec{Type: kind}, Secret: map[string][]byte{state.ReceiverURL: []byte(url), state.ReceiverPassword: []byte(password)}, Receiver: "uid",
		Message: &state.Notification{By: state.Edition{Node: "n1", Seq: 7}, Time: "2030-01-01T00:00:00Z", Open: 10},
	}
	for i := range 10 {
		d.Message.Items = append(d.Message.Items, state.ProblemNews{
			ID: fmt.Sprint(i), Change: state.ProblemBegan, Severity: "critical", Summary: nasty, Cause: strings.Repeat("<", 400),
		})
	}
	return d
}

func (d *delivery) try(t *testing.T) error {
	t.Helper()
	answer := d.deliver(t.Context(), alerts.Cluster{ID: "cluster", Name: "shop17"}, time.Time{})
	if answer.Failure == "" {
		return nil
	}
	err := errors.New(answer.Failure)
	if strings.Contains(err.Error(), "s3cret") || strings.Contains(err.Error(), "\n") {
		t.Errorf("the error tells too much: %q", err)
	}
	return err
}

// capture makes a delivery by HTTP, and returns the request.
func capture(t *testing.T, kind string) (*http.Request, string) {
	t.Helper()
	requests, bodies := make(chan *http.Request, 1), make(chan []byte, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- r
		bodies <- body
	}))
	defer server.Close()
	if err := deliveryTo(kind, server.URL+topic).try(t); err != nil {
		t.Fatal(err)
	}
	return <-requests, string(<-bodies)
}

func checkTitle(t *testing.T, encoded string) {
	t.Helper()
	title, err := new(mime.WordDecoder).DecodeHeader(encoded)
	if want := "holon: [shop17] " + strings.Replace(alerts.Plain(nasty, 200), "=?", "= ?", 1) + " (and 9 more)"; err != nil || title != want {
		t.Errorf("the title is %q (%v), want %q", title, err, want)
	}
}

func TestNtfy(t *testing.T) {
	r, body := capture(t, state.ReceiverNtfy)
	checkTitle(t, r.Header.Get("Title"))
	if r.URL.Path != topic || r.Header.Get("Authorization") != "Bearer "+password || r.Header.Get("Priority") != "high" || r.Header.Get("Bcc") != "" {
		t.Errorf("%s with %v", r.URL, r.Header)
	}
	if len(body) > 4096 || !strings.Contains(body, "Not shown") || !strings.Contains(body, "Seen by n1 of cluster shop17") {
		t.Errorf("%d bytes:\n%s", len(body), body)
	}
}

func TestSlackGetsNoMarkup(t *testing.T) {
	_, body := capture(t, state.ReceiverSlack)
	var got struct{ Text string }
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatal(err)
	}
	inner := strings.TrimSuffix(strings.TrimPrefix(got.Text, "```\n"), "\n```")
	if len(got.Text) > slackBytesMax || len(inner) != len(got.Text)-8 || strings.ContainsAny(inner, "<>`") || strings.Contains(inner, "@everyone") {
		t.Errorf("%d bytes:\n%s", len(got.Text), got.Text)
	}
}

func TestWebhookAndHeartbeat(t *testing.T) {
	_, body := capture(t, state.ReceiverWebhook)
	var got webhookBody
	if err := json.Unmarshal([]byte(body), &got); err != nil || got.ID != "uid.n1.7" || got.State != "firing" || len(got.Problems) != 10 ||
		got.Cluster != "cluster" || got.Name != "shop17" {
		t.Errorf("%v: %s", err, body)
	}
	if r, body := capture(t, state.ReceiverHeartbeat); r.Method != http.MethodGet || body != "" || r.UserAgent() != "holon (cluster shop17)" {
		t.Errorf("a heartbeat is %s with %q, by %s", r.Method, body, r.UserAgent())
	}
}

func TestMessagesLinkToTheirProblems(t *testing.T) {
	const console, link = "https://192.168.1.240:6443", "https://192.168.1.240:6443/#problems/deployments.apps/shop/a%20b%3F%0A"
	for _, c := range []struct{ kind, change, header, want string }{
		{state.ReceiverNtfy, state.ProblemBegan, link, "\nOpen: " + link + "\n"},
		{state.ReceiverNtfy, state.ProblemEnded, console + "/", "RESOLVED"},
		{state.ReceiverSlack, state.ProblemWorsened, "", "Open: " + link},
		{state.ReceiverWebhook, state.ProblemBegan, "", `"summary":"down","url":"` + link + `"}`},
		{state.ReceiverEmail, state.ProblemBegan, "", "Open: " + link},
	} {
		d := deliveryTo(c.kind, "")
		d.Console, d.Message.Items = console, []state.ProblemNews{{ID: "deployments.apps/shop/a b?\n", Change: c.change, Summary: "down"}}
		a := &attempt{delivery: d, url: &url.URL{}}
		_, h, body := a.content()
		if c.kind == state.ReceiverEmail {
			body = []byte(a.write(a.limit()).Text)
		}
		if h.Get("Click") != c.header || !strings.Contains(string(body), c.want) || c.change == state.ProblemEnded && strings.Contains(string(body), console) {
			t.Errorf("%s, %s: Click is %q, and the body %s", c.kind, c.change, h.Get("Click"), body)
		}
	}
}

func TestFailuresKeepSecrets(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	defer elsewhere.Close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body) // or the client may fail in its write, and never see the answer
		switch r.URL.RawQuery {
		case "moved":
			http.Redirect(w, r, elsewhere.URL, http.StatusTemporaryRedirect)
		case "garbled":
			conn, _, _ := http.NewResponseController(w).Hijack()
			fmt.Fprintf(conn, "%s%s\r\n\r\n", r.URL.Path, password)
			conn.Close()
		default:
			http.Error(w, r.URL.Path, http.StatusForbidden)
		}
	}))
	defer server.Close()
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	defer secure.Close()
	for url, want := range map[string]string{
		server.URL + topic + "?moved": "follows no redirects", server.URL + topic + "?garbled": "[hidden]", server.URL + topic: "403 Forbidden",
		secure.URL + topic: "certificate", server.URL: "topic", "http://s3cret:%zz@": "the URL must be", "file://" + topic: "the URL must be",
	} {
		if err := deliveryTo(state.ReceiverNtfy, url).try(t); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", url, err, want)
		}
	}
}

// mailServer takes one session.
type mailServer struct {
	implicit, startTLS bool
	auth               string
	refuses            bool
	replies            map[string]string // by the command's line
	spam               string            // a text with this is refused

	login, text string
}

func (s *mailServer) serve(conn net.Conn, config *tls.Config) {
	defer conn.Close()
	if s.implicit {
		conn = tls.Server(conn, config)
	}
	c := textproto.NewConn(conn)
	ask := func(reply string) string {
		c.PrintfLine("%s", reply)
		line, _ := c.ReadLine()
		return line
	}
	decode := func(text string) string {
		data, _ := base64.StdEncoding.DecodeString(text)
		return string(data)
	}
	for line := ask("220 here"); line != ""; {
		reply := "250 ok"
		switch words := strings.Fields(line); {
		case s.replies[line] != "":
			reply = s.replies[line]
		case words[0] == "EHLO" && s.startTLS:
			reply = "250-here\r\n250 STARTTLS"
		case words[0] == "EHLO":
			reply = "250-here\r\n250 AUTH " + s.auth
		case words[0] == "STARTTLS":
			c.PrintfLine("220 go")
			c, s.startTLS = textproto.NewConn(tls.Server(conn, config)), false
			line, _ = c.ReadLine()
			continue
		case words[0] == "AUTH" && s.refuses:
			reply = "535 wrong: " + decode(words[2]) + " " + words[2]
		case words[0] == "AUTH" && words[1] == "PLAIN":
			s.login, reply = decode(words[2]), "235 ok"
		case words[0] == "AUTH":
			s.login, reply = "\x00"+decode(ask("334 VXNlcm5hbWU6"))+"\x00"+decode(ask("334 UGFzc3dvcmQ6")), "235 ok"
		case words[0] == "DATA":
			c.PrintfLine("354 go")
			text, _ := c.ReadDotBytes()
			if s.spam != "" && strings.Contains(string(text), s.spam) {
				reply = "554 spam"
			} else {
				s.text = string(text)
			}
		case words[0] == "QUIT":
			reply = "221 bye"
		}
		line = ask(reply)
	}
}

func TestMail(t *testing.T) {
	certified := httptest.NewTLSServer(http.NotFoundHandler())
	certified.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw})
	for name, c := range map[string]struct {
		server     mailServer
		url, fails string
		noCA       bool
	}{
		"STARTTLS":        {server: mailServer{startTLS: true, auth: "LOGIN PLAIN"}, url: "smtp://me@example.com@"},
		"TLS and LOGIN":   {server: mailServer{implicit: true, auth: "LOGIN XOAUTH2"}, url: "smtps://me%40example.com@"},
		"local relay":     {url: "smtp://", noCA: true},
		"no encryption":   {server: mailServer{auth: "PLAIN"}, url: "smtp://me@", fails: "does not offer STARTTLS"},
		"unknown CA":      {server: mailServer{startTLS: true, auth: "PLAIN"}, url: "smtp://me@", noCA: true, fails: "certificate"},
		"echoed password": {server: mailServer{startTLS: true, auth: "PLAIN", refuses: true}, url: "smtp://me@", fails: "refused the login"},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			done := make(chan struct{})
			go func() {
				defer close(done)
				if conn, err := listener.Accept(); err == nil {
					c.server.serve(conn, &tls.Config{Certificates: certified.TLS.Certificates})
				}
			}()
			d, login := deliveryTo(state.ReceiverEmail, c.url+listener.Addr().String()), "\x00me@example.com\x00"+password
			if d.Spec.To = []string{"a@example.com", "b@example.com"}; !c.noCA {
				d.Secret[state.ReceiverCACert] = ca
			}
			if c.url == "smtp://" {
				d.Secret[state.ReceiverPassword], login = nil, ""
			}
			err = d.try(t)
			listener.Close()
			<-done
			if c.fails != "" {
				if err == nil || !strings.Contains(err.Error(), c.fails) || c.server.login+c.server.text != "" {
					t.Fatalf("%v, want %q; the server has %+v", err, c.fails, c.server)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			m, err := mail.ReadMessage(strings.NewReader(c.server.text))
			if err != nil {
				t.Fatal(err)
			}
			checkTitle(t, m.Header.Get("Subject"))
			body, _ := io.ReadAll(quotedprintable.NewReader(m.Body))
			date, _ := m.Header.Date()
			if c.server.login != login || m.Header.Get("Bcc") != "" || date.Year() != 2030 || !strings.Contains(string(body), "Seen by n1") {
				t.Errorf("as %q:\n%s", c.server.login, c.server.text)
			}
		})
	}
}

// FuzzDelivery reads what another node may ask for, and makes the request or the mail without sending it.
func FuzzDelivery(f *testing.F) {
	for _, kind := range state.ReceiverTypes() {
		d := deliveryTo(kind, "https://example.com/topic")
		d.Spec.To = []string{"a@example.com"}
		seed, _ := json.Marshal(d)
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		a := &attempt{delivery: new(delivery), url: new(url.URL)}
		if json.Unmarshal(data, a.delivery) != nil || a.Message == nil {
			return
		}
		if _, h, _ := a.content(); strings.ContainsAny(h.Get("Title"), "\r\n") {
			t.Errorf("the title is %q", h.Get("Title"))
		}
		if text, err := a.mailText("me@example.com"); err == nil {
			if m, err := mail.ReadMessage(strings.NewReader(string(text))); err != nil || len(m.Header) != 9 {
				t.Errorf("%v:\n%s", err, text)
			}
		}
	})
}
