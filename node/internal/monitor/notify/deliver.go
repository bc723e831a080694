package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"mime"
	"net/url"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/internal/monitor/alerts"
)

const (
	deliveryTimeout = 15 * time.Second
	// secretBytesMax keeps a delivery small enough to be a question to another node.
	secretBytesMax = 16 << 10
	errorBytesMax  = 300
	// shortBytesMax is the text of a second try. No chat service that we know of takes less.
	shortBytesMax = 2000
)

// A delivery is all that a node needs for one attempt.
type delivery struct {
	Spec     state.ReceiverSpec  `json:"spec"`
	Secret   map[string][]byte   `json:"secret"`
	Receiver string              `json:"receiver,omitempty"` // its UID
	Message  *state.Notification `json:"message,omitempty"`  // nil: a heartbeat
	Console  string              `json:"console,omitempty"`  // the server that links lead to
}

// id is the same for every attempt at one message, so that a receiver can drop repeats.
func (d *delivery) id() string {
	return fmt.Sprintf("%s.%s.%d", d.Receiver, d.Message.By.Node, d.Message.By.Seq)
}

// An attempt is a delivery whose Secret has been read.
type attempt struct {
	*delivery
	cluster        alerts.Cluster
	now            time.Time
	url            *url.URL // without user and password
	user, password string
	tls            *tls.Config
	textMax        int // bytes, if the receiver has refused more
	missed         []alerts.Miss
}

// A refusal is an error by which the receiver has said more than that it failed.
type refusal struct {
	error
	ofMessage bool // it may take another message, or a shorter one
	wait      time.Duration
}

// deliver makes one attempt. now is cluster time, or zero. The answer's texts are single lines without secrets.
func (d *delivery) deliver(ctx context.Context, cluster alerts.Cluster, now time.Time) alerts.Answer {
	if now.IsZero() {
		now = time.Now()
	}
	a := &attempt{delivery: new(*d), cluster: cluster, now: now}
	switch err := a.readSecret(); {
	case err != nil:
		return failure(err)
	case !slices.Contains(state.ReceiverTypes(), d.Spec.Type):
		return failure(fmt.Errorf("this version of holon has no receivers of the type %.40q", d.Spec.Type))
	case d.Message == nil && d.Spec.Type != state.ReceiverHeartbeat:
		return failure(errors.New("there is no message"))
	}
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	send := a.request
	if d.Spec.Type == state.ReceiverEmail {
		send = a.mail
	}
	err := send(ctx)
	refused, _ := errors.AsType[refusal](err)
	for refused.ofMessage && a.shorten() {
		err = send(ctx)
		refused, _ = errors.AsType[refusal](err)
	}
	switch {
	case err == nil:
		for i := range a.missed {
			a.missed[i].Why = alerts.Plain(a.redact(a.missed[i].Why), errorBytesMax)
		}
		return alerts.Answer{Missed: a.missed}
	case refused.error == nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return failure(fmt.Errorf("%s did not answer in time", a.url.Host))
	}
	return alerts.Answer{Failure: alerts.Plain(a.redact(err.Error()), errorBytesMax), Refused: refused.ofMessage, Wait: refused.wait}
}

func failure(err error) alerts.Answer { return alerts.Answer{Failure: err.Error()} }

// shorten makes less of a message that was refused, and reports whether it could. We cannot know every service's limit or
// filter, and part of an alarm is better than none. First the text is cut, and then only one problem's summary is left.
func (a *attempt) shorten() bool {
	n := a.Message
	if n == nil || len(n.Items) == 0 {
		return false
	}
	if len(a.write(a.limit()).Text) > shortBytesMax {
		a.textMax = shortBytesMax
		return true
	}
	bare, first := *n, n.Items[0]
	first.Cause, first.Next, first.Command = "", "", "holon status"
	bare.Items = []state.ProblemNews{first}
	for _, item := range n.Items[1:] {
		if item.Change == state.ProblemEnded {
			bare.MoreEnded++
		} else {
			bare.MoreBegan++
		}
	}
	linked := a.Console != "" // some filters refuse a link to a bare address
	a.Message, a.Console = &bare, ""
	return linked || !slices.Equal(bare.Items, n.Items)
}

// write is alerts.Write, which leaves out problems but never its last lines, with a bound that always holds.
func (a *attempt) write(most int) alerts.Letter {
	l := alerts.Write(*a.Message, a.cluster, a.Console, a.now, most)
	l.Text = cut(l.Text, most)
	return l
}

func cut(text string, most int) string {
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}

func (a *attempt) readSecret() (err error) {
	for _, key := range []string{state.ReceiverURL, state.ReceiverPassword, state.ReceiverCACert} {
		if len(a.Secret[key]) > secretBytesMax {
			return fmt.Errorf("the Secret's %s has more than %d bytes", key, secretBytesMax)
		}
	}
	schemes := []string{"https", "http"}
	if a.Spec.Type == state.ReceiverEmail {
		schemes = []string{"smtps", "smtp"}
	}
	// The parser's error would quote the URL.
	if a.url, err = url.Parse(strings.TrimSpace(string(a.Secret[state.ReceiverURL]))); err != nil || !slices.Contains(schemes, a.url.Scheme) || a.url.Hostname() == "" {
		return fmt.Errorf("the URL must be %s://HOST... or %s://HOST...; give a password with special characters apart from it", schemes[0], schemes[1])
	}
	inURL, _ := a.url.User.Password()
	a.user, a.password = a.url.User.Username(), cmp.Or(strings.TrimRight(string(a.Secret[state.ReceiverPassword]), "\r\n"), inURL)
	a.url.User = nil
	// A node whose own clock was never set would take every certificate for one from the future.
	a.tls = &tls.Config{MinVersion: tls.VersionTLS12, Time: func() time.Time { return a.now }}
	if ca := a.Secret[state.ReceiverCACert]; len(ca) > 0 {
		if a.tls.RootCAs = x509.NewCertPool(); !a.tls.RootCAs.AppendCertsFromPEM(ca) {
			return fmt.Errorf("the Secret's %s has no certificate in PEM format", state.ReceiverCACert)
		}
	}
	return nil
}

// redact removes what a server may have echoed of the password and the URL.
func (a *attempt) redact(text string) string {
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	var secrets []string
	if a.password != "" {
		secrets = append(secrets, encode("\x00"+a.user+"\x00"+a.password), encode(a.user+":"+a.password), encode(a.password), a.password)
	}
	for _, secret := range append(secrets, a.url.RawQuery, a.url.EscapedPath()) {
		if secret != "" && secret != "/" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}

// header encodes text for a header of HTTP or e-mail (RFC 2047). What only looks like such an encoding must not be decoded.
func header(text string) string {
	return mime.BEncoding.Encode("utf-8", strings.ReplaceAll(alerts.Plain(text, 250), "=?", "= ?"))
}
