package client

import (
	"context"
	"net/http"
	"net/url"

	"k8s.io/apimachinery/pkg/util/httpstream"
	"k8s.io/apimachinery/pkg/util/httpstream/spdy"
	"k8s.io/client-go/tools/remotecommand"
)

// Executor opens exec sessions: WebSocket first, then SPDY, as kubectl does. A
// unix socket is dialled by SPDY alone, which lets a transport of one's own do
// the dialling.
func (c *Client) Executor(path string, query url.Values) (remotecommand.Executor, error) {
	if err := c.choose(context.Background()); err != nil {
		return nil, err
	}
	u := c.base.JoinPath(path)
	u.RawQuery = query.Encode()
	if c.socket != "" {
		upgrader, err := spdy.NewRoundTripperWithConfig(spdy.RoundTripperConfig{UpgradeTransport: c.http.Transport})
		if err != nil {
			return nil, err
		}
		return remotecommand.NewSPDYExecutorForTransports(upgrader, upgrader, http.MethodPost, u)
	}
	websocket, err := remotecommand.NewWebSocketExecutor(c.config, http.MethodGet, u.String())
	if err != nil {
		return nil, err
	}
	fallback, err := remotecommand.NewSPDYExecutor(c.config, http.MethodPost, u)
	if err != nil {
		return nil, err
	}
	return remotecommand.NewFallbackExecutor(websocket, fallback, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	})
}
