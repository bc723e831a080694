package client

import (
	"context"
	"net/http"

	"k8s.io/apimachinery/pkg/util/httpstream"
	"k8s.io/apimachinery/pkg/util/httpstream/spdy"
	"k8s.io/client-go/tools/portforward"
	spdytransport "k8s.io/client-go/transport/spdy"
)

// ForwardDialer opens the connection that carries forwarded ports, by the same ways as Executor.
func (c *Client) ForwardDialer(path string) (httpstream.Dialer, error) {
	if err := c.choose(context.Background()); err != nil {
		return nil, err
	}
	u := c.base.JoinPath(path)
	if c.socket != "" {
		upgrader, err := spdy.NewRoundTripperWithConfig(spdy.RoundTripperConfig{UpgradeTransport: c.http.Transport})
		if err != nil {
			return nil, err
		}
		return spdytransport.NewDialer(upgrader, &http.Client{Transport: upgrader}, http.MethodPost, u), nil
	}
	websocket, err := portforward.NewSPDYOverWebsocketDialer(u, c.config)
	if err != nil {
		return nil, err
	}
	transport, upgrader, err := spdytransport.RoundTripperFor(c.config)
	if err != nil {
		return nil, err
	}
	fallback := spdytransport.NewDialer(upgrader, &http.Client{Transport: transport}, http.MethodPost, u)
	return portforward.NewFallbackDialer(websocket, fallback, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	}), nil
}
