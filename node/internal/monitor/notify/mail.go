package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"holon/node/internal/monitor/alerts"
)

const (
	// answersBytesMax bounds all that a mail server says in one session.
	answersBytesMax = 1 << 20
	// sendersMax is how many recipients are tried as the sender if none is named: the first may be the mailbox that was closed.
	sendersMax = 3
)

// mail speaks SMTP: inside TLS for smtps, and with STARTTLS for smtp. Only a server on this machine may do without.
func (a *attempt) mail(ctx context.Context) error {
	switch {
	case len(a.Spec.To) == 0:
		return errors.New("there is no address to send to")
	case strings.Trim(a.url.Path, "/") != "" || a.url.RawQuery != "":
		return errors.New("the URL must end after the host and the port")
	case a.password != "" && a.user == "":
		return errors.New("a password needs a user, as in smtp://USER@HOST")
	}
	secure, port := a.url.Scheme == "smtps", "587"
	if secure {
		port = "465"
	}
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(a.url.Hostname(), cmp.Or(a.url.Port(), port)))
	if err != nil {
		return err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	var conn net.Conn = &limitedConn{raw, io.LimitReader(raw, answersBytesMax)}
	if a.tls.ServerName = a.url.Hostname(); secure {
		conn = tls.Client(conn, a.tls)
	}
	c, err := smtp.NewClient(conn, a.url.Hostname())
	if err != nil {
		return err
	}
	if err := c.Hello(addressLiteral(raw.LocalAddr())); err != nil {
		return err
	}
	if offered, _ := c.Extension("STARTTLS"); !secure && !a.staysHere(raw) {
		if !offered {
			return fmt.Errorf("%s does not offer STARTTLS, and holon sends no mail unencrypted; try smtps:// or another port", a.url.Host)
		}
		if err := c.StartTLS(a.tls); err != nil {
			return err
		}
	}
	if a.user != "" {
		if err := c.Auth(&login{user: a.user, password: a.password}); err != nil {
			return fmt.Errorf("%s refused the login: %w", a.url.Host, err)
		}
	}
	senders := a.Spec.To[:min(len(a.Spec.To), sendersMax)]
	if a.Spec.From != "" {
		senders = []string{a.Spec.From}
	}
	var first error
	for _, from := range senders {
		err := a.submit(c, from)
		if _, early := errors.AsType[envelopeError](err); !early {
			return err
		}
		if first = cmp.Or(first, err); !forGood(err) || c.Reset() != nil {
			break
		}
	}
	return first
}

// staysHere reports whether a session needs no encryption: it is with this machine's own relay, and has no password and no CA.
func (a *attempt) staysHere(conn net.Conn) bool {
	at, ok := conn.RemoteAddr().(*net.TCPAddr)
	return ok && at.IP.IsLoopback() && a.user == "" && a.tls.RootCAs == nil
}

// submit sends the message to the addresses that the server takes, and notes the others.
func (a *attempt) submit(c *smtp.Client, from string) error {
	text, err := a.mailText(from)
	if err != nil {
		return err
	}
	if err := c.Mail(from); err != nil {
		return envelopeError{fmt.Errorf("the sender %s was refused: %w", from, err)}
	}
	a.missed = nil
	for _, address := range a.Spec.To {
		err := c.Rcpt(address)
		if err == nil {
			continue
		}
		a.missed = append(a.missed, alerts.Miss{Address: address, Why: err.Error(), Passing: !forGood(err)})
		if _, replied := errors.AsType[*textproto.Error](err); !replied || len(a.missed) == len(a.Spec.To) {
			return envelopeError{fmt.Errorf("the address %s was refused: %w", address, err)}
		}
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	if _, err := w.Write(text); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return refusal{error: fmt.Errorf("the message was not taken: %w", err), ofMessage: forGood(err)}
	}
	_ = c.Quit() // the server has taken the message
	return nil
}

// An envelopeError may be due to the sender. Some servers object to that only when they are given a recipient.
type envelopeError struct{ error }

func (e envelopeError) Unwrap() error { return e.error }

// forGood reports whether an error is a server's permanent refusal.
func forGood(err error) bool {
	reply, is := errors.AsType[*textproto.Error](err)
	return is && reply.Code >= 500
}

func (a *attempt) mailText(from string) ([]byte, error) {
	for _, address := range append([]string{from}, a.Spec.To...) {
		if parsed, err := mail.ParseAddress(address); err != nil || parsed.Address != address {
			return nil, fmt.Errorf("%.80q is not a plain e-mail address", address)
		}
	}
	l := a.write(a.limit())
	written, err := time.Parse(time.RFC3339, a.Message.Time)
	if err != nil {
		written = a.now
	}
	var b bytes.Buffer
	for _, h := range [][2]string{
		{"From", "holon <" + from + ">"}, {"To", strings.Join(a.Spec.To, ",\r\n ")}, {"Subject", strings.ReplaceAll(header(l.Title), "?= =?", "?=\r\n =?")},
		{"Date", written.Format(time.RFC1123Z)}, {"Message-ID", "<" + alerts.Plain(a.id(), 400) + from[strings.LastIndexByte(from, '@'):] + ">"},
		{"Auto-Submitted", "auto-generated"}, {"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"}, {"Content-Transfer-Encoding", "quoted-printable"},
	} {
		fmt.Fprintf(&b, "%s: %s\r\n", h[0], h[1])
	}
	b.WriteString("\r\n")
	w := quotedprintable.NewWriter(&b)
	_, err = io.WriteString(w, l.Text+"\n")
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// addressLiteral names this end of a connection. Some servers refuse a client that calls itself localhost.
func addressLiteral(local net.Addr) string {
	at, _ := local.(*net.TCPAddr)
	if at.IP.To4() == nil {
		return "[IPv6:" + at.IP.String() + "]"
	}
	return "[" + at.IP.String() + "]"
}

type limitedConn struct {
	net.Conn
	limited io.Reader
}

func (c *limitedConn) Read(p []byte) (int, error) { return c.limited.Read(p) }

// login authenticates with PLAIN, or else with LOGIN, which is all that Exchange offers and net/smtp lacks.
type login struct {
	user, password string
	answers        []string
}

func (l *login) Start(server *smtp.ServerInfo) (string, []byte, error) {
	switch {
	case !server.TLS:
		return "", nil, errors.New("the connection is not encrypted")
	case slices.Contains(server.Auth, "PLAIN"):
		return "PLAIN", []byte("\x00" + l.user + "\x00" + l.password), nil
	case slices.Contains(server.Auth, "LOGIN"):
		l.answers = []string{l.user, l.password}
		return "LOGIN", nil, nil
	}
	return "", nil, errors.New("it offers neither PLAIN nor LOGIN; if it needs no login, leave the user out of the URL")
}

func (l *login) Next(_ []byte, more bool) ([]byte, error) {
	if !more {
		return nil, nil
	}
	if len(l.answers) == 0 {
		return nil, errors.New("it asks for more than a user and a password")
	}
	answer := l.answers[0]
	l.answers = l.answers[1:]
	return []byte(answer), nil
}
