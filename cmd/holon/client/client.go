// Package client asks a node over its API. It finds one by flags, kubeconfig or socket, knows the
// kinds of objects by what users call them, and says in a sentence why there is no answer.
package client

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
)

// Client talks to the API of one node.
type Client struct {
	Server  string        // for errors: the address and where it came from
	Context string        // of the kubeconfig; empty with a socket
	Timeout time.Duration // of one answer; 0: none
	// Namespace is the one to use when none is named; NamespaceSet says that the
	// user gave it with -n.
	Namespace    string
	NamespaceSet bool

	http *http.Client
	base *url.URL
	// config and socket say how to open the upgraded connections of exec;
	// socket is empty when the node is reached by TCP.
	config *rest.Config
	socket string
	warn   func(string)

	members *members // nil: no other node may be asked
}

// SocketClient reaches a node on its own unix socket, where being the owner is
// the credential.
func (a *App) SocketClient(socket string) *Client {
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "unix", socket)
		},
		DisableCompression: true,
	}
	return &Client{
		http:      &http.Client{Transport: actingAs(a.As, transport)},
		base:      &url.URL{Scheme: "http", Host: "localhost"},
		socket:    socket,
		Server:    "the socket " + socket,
		Namespace: "default",
		warn:      a.Warn,
	}
}

func actingAs(user string, next http.RoundTripper) http.RoundTripper {
	if user == "" {
		return next
	}
	return transport.NewImpersonatingRoundTripper(transport.ImpersonationConfig{UserName: user}, next)
}
