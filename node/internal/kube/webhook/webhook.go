// Package webhook makes the HTTPS calls of admission and conversion webhooks.
package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	utiljson "k8s.io/apimachinery/pkg/util/json"
)

const (
	// callsMax is how many calls to one webhook wait at once, so that one that hangs does not hold all of a node's requests.
	callsMax = 64
	// AnswerBytesMax bounds an answer.
	AnswerBytesMax = 16 << 20
)

// ErrBusy says that no call was made. That is not the webhook's failure, or a flood of requests would get past one that may be ignored.
var ErrBusy = errors.New("too many calls are waiting for it; try again")

// Service is a port of a Service.
type Service struct {
	Namespace, Name string
	Port            int32
}

// Target is where a webhook listens: at a URL, or at a path of a Service.
type Target struct {
	URL      string
	Service  Service
	Path     string
	CABundle []byte // empty: the host's roots
}

// Caller calls webhooks. It is safe for concurrent use.
type Caller struct {
	// Dial connects to a ready pod behind a Service, or fails at once if there is none. The connection lasts until ctx ends, and open
	// counts what it has started.
	Dial func(ctx context.Context, open *sync.WaitGroup, to Service) (net.Conn, error)

	mu      sync.Mutex
	waiting map[string]int
}

// Call posts a review, and reads the answer into another.
func (c *Caller) Call(ctx context.Context, to Target, timeout time.Duration, review, answer any) error {
	address := to.URL
	if address == "" {
		address = fmt.Sprintf("https://%s.%s.svc:%d%s", to.Service.Name, to.Service.Namespace, to.Service.Port, to.Path)
	}
	if !c.count(address, 1) {
		return ErrBusy
	}
	defer c.count(address, -1)
	var open sync.WaitGroup
	defer open.Wait()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	transport, err := c.transport(ctx, &open, to)
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	asked := address + "?timeout=" + url.QueryEscape(timeout.String())
	text, err := post(ctx, transport, asked, review)
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%s did not answer in time: %w", asked, ctx.Err()) // clients look for the words of both
	case err != nil:
		return fmt.Errorf("%s: %w", address, err)
	}
	if err := utiljson.Unmarshal(text, answer); err != nil {
		return fmt.Errorf("%s answered with something that is no review: %.200s", address, err)
	}
	return nil
}

func (c *Caller) count(address string, by int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting[address]+by > callsMax {
		return false
	}
	if c.waiting == nil {
		c.waiting = map[string]int{}
	}
	if c.waiting[address] += by; c.waiting[address] == 0 {
		delete(c.waiting, address)
	}
	return true
}

// transport makes one connection, so that each call finds a pod that is ready now.
func (c *Caller) transport(ctx context.Context, open *sync.WaitGroup, to Target) (*http.Transport, error) {
	t := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}}
	if len(to.CABundle) > 0 {
		t.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(to.CABundle) {
			return nil, errors.New("its caBundle has no certificate; if a program is to fill that in, it may not have started yet")
		}
	}
	if to.URL != "" {
		return t, nil
	}
	conn, err := c.Dial(ctx, open, to.Service)
	t.DialContext = func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	return t, err
}

// post follows no redirect.
func post(ctx context.Context, through http.RoundTripper, address string, review any) ([]byte, error) {
	body, err := json.Marshal(review)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json")
	answer, err := through.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, AnswerBytesMax+1))
	switch {
	case err != nil:
		return nil, err
	case answer.StatusCode/100 != 2:
		return nil, fmt.Errorf("it answered %s", answer.Status)
	case len(text) > AnswerBytesMax:
		return nil, fmt.Errorf("its answer has more than %d MiB", AnswerBytesMax>>20)
	}
	return text, nil
}
