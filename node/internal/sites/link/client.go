package link

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"

	"holon/crdt/state"
	"holon/node/internal/lib/pinned"
)

// Dialer is net.Dialer's DialContext.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Client calls a hub as one site.
type Client struct {
	Site string
	Seed [32]byte // of the site's key
	Hub  ed25519.PublicKey
	Dial Dialer

	Insist bool // see ErrCutOff
}

var errNotTheHub = errors.New("what answers there does not have the hub's key")

// Call calls one of the hub's addresses, and sends the report if it is asked for or if isNew is set. The order is nil if there
// is nothing new. If the hub says no, the error is a *Refusal.
func (c *Client) Call(ctx context.Context, address, cluster string, report []byte, isNew bool) (*state.SiteOrder, error) {
	call := Call{Cluster: cluster, Digest: Digest(report), Insist: c.Insist}
	if isNew {
		call.Report = report
	}
	order, err := c.send(ctx, address, &call)
	if refusal, is := errors.AsType[*Refusal](err); is && refusal.Code == http.StatusPreconditionRequired && !isNew {
		call.Report = report
		return c.send(ctx, address, &call)
	}
	return order, err
}

func (c *Client) send(ctx context.Context, address string, call *Call) (*state.SiteOrder, error) {
	body, err := json.Marshal(call)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	transport, err := c.transport(ctx)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+address+pathPrefix+url.PathEscape(c.Site), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", "") // every byte counts 1,440 times a day
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, orderBytesMax))
	switch {
	case err != nil || response.StatusCode == http.StatusNoContent:
		return nil, err
	case response.StatusCode != http.StatusOK:
		return nil, &Refusal{response.StatusCode, state.SiteText(string(answer))}
	}
	return openOrder(answer, c.Hub, c.Site)
}

// transport is for one call. It dials with the context of that, since net/http would let a dial outlive its request.
func (c *Client) transport(call context.Context) (*http.Transport, error) {
	own, err := pinned.Certificate(c.Seed)
	if err != nil {
		return nil, err
	}
	config := pinned.Config(protocol, own, func(key [32]byte) bool { return bytes.Equal(key[:], c.Hub) })
	verify := config.VerifyConnection
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if verify(s) != nil {
			return errNotTheHub
		}
		return nil
	}
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: headBytesMax,
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(call, dialTimeout)
			defer cancel()
			conn, err := c.Dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(call, func() { _ = conn.Close() })
			return patient{conn}, nil
		},
	}, nil
}
