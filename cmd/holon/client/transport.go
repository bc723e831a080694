package client

import (
	"fmt"
	"net/http"
	"path/filepath"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"holon/cmd/holon/local"
)

// Transport is the address of this client's node, and what carries any request there with the user's credential.
func (c *Client) Transport() (server string, transport http.RoundTripper, err error) {
	if c.socket != "" {
		return c.base.String(), c.http.Transport, nil
	}
	transport, err = c.MemberTransport()
	return c.base.String(), transport, err
}

// MemberTransport carries requests with the user's credential to any member. The owner of a socket has one in the
// kubeconfig beside it.
func (c *Client) MemberTransport() (_ http.RoundTripper, err error) {
	config := c.config
	if c.socket != "" {
		if config, err = clientcmd.BuildConfigFromFlags("", filepath.Join(filepath.Dir(c.socket), local.KubeconfigName)); err != nil {
			return nil, fmt.Errorf("other nodes can only be asked with a kubeconfig (--kubeconfig): %w", err)
		}
	}
	config = rest.CopyConfig(config)
	config.NextProtos = []string{"http/1.1"} // for WebSockets
	return rest.TransportFor(config)
}
