package ui

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/web"
)

const (
	headerTimeout = 10 * time.Second
	idleTimeout   = 2 * time.Minute
)

// serve runs the console on a loopback port until ctx ends.
func serve(ctx context.Context, a *client.App, c *client.Client, o options) error {
	nodes, err := findNodes(ctx, c)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", o.port))
	if err != nil {
		return fmt.Errorf("%w; choose another port with --port", err)
	}
	secret := rand.Text()
	server := &http.Server{
		Handler: onlyLoopback(web.New(oneLink(secret, o.ttl, nodes.api))), ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	link := fmt.Sprintf("http://%s/#link=%s", listener.Addr(), secret)
	term.Fprintf(a.Out, "%s\n", link)
	term.Fprintf(a.Err, "The console of %s. The link works once, within %v. Press Ctrl-C to stop.\n", nodes.home, o.ttl)
	if !o.print {
		tidy, err := openBrowser(link)
		defer tidy()
		if err != nil {
			a.Warn(fmt.Sprintf("cannot open a browser (%v): open the link yourself, or use 'holon ui --link' for another machine", err))
		}
	}
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// oneLink accepts one secret for a while.
func oneLink(secret string, ttl time.Duration, cluster web.Cluster) web.Redeemer {
	made := time.Now()
	return func(link string) (web.Grant, error) {
		switch {
		case subtle.ConstantTimeCompare([]byte(link), []byte(secret)) != 1:
			return web.Grant{}, errors.New("this is not the link that 'holon ui' has printed")
		case time.Since(made) >= ttl:
			return web.Grant{}, errors.New("this link has expired")
		}
		return web.Grant{ID: secret, Cluster: cluster}, nil
	}
}

// onlyLoopback refuses a site whose name resolves to a loopback address (DNS rebinding). The port may be a tunnel's.
func onlyLoopback(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host := (&url.URL{Host: r.Host}).Hostname(); host != "127.0.0.1" && host != "localhost" {
			http.Error(w, "the console only answers to 127.0.0.1 and localhost", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
