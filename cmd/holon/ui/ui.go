// Package ui is 'holon ui': the ways into the console.
package ui

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/access"
	"holon/node/api/holonv1"
)

type options struct {
	print, link bool
	port        uint16
	ttl         time.Duration
}

// NewCommand makes 'holon ui'.
func NewCommand(a *client.App) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "ui",
		Short: "Open the console in a browser",
		Long: `Open the console: the cluster as each of its nodes sees it. It is served on a
loopback address until you press Ctrl-C, has the rights of your kubeconfig, and
is read-only until you allow changes on the page. Each link works once.

Every node also serves the console itself. --link prints a link to it for a
browser on another machine, and exits.`,
		Example: `  holon ui
  holon ui --print --port 8001   # no browser here: ssh -L 8001:127.0.0.1:8001
  holon ui --link                # https://NODE:6443/, for a phone`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.ttl < time.Second || o.ttl > access.LinkLifeMax {
				return term.Usagef("--ttl must be between 1s and %v", access.LinkLifeMax)
			}
			if o.link && o.port != 0 {
				return term.Usagef("--port cannot be used with --link, which leads to the node's own port")
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			if o.link {
				err = printLink(cmd.Context(), a, c, o.ttl)
			} else {
				err = serve(cmd.Context(), a, c, o)
			}
			if apierrors.IsNotFound(err) {
				return fmt.Errorf("%s has no console: update holon there, or choose another node with --context", c.Server)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.print, "print", false, "print the link and open no browser")
	f.BoolVar(&o.link, "link", false, "print a link to the node's own console and exit")
	f.Uint16Var(&o.port, "port", 0, "loopback port to listen on (default: any free one)")
	f.DurationVar(&o.ttl, "ttl", access.LinkLife, "how long the link is valid")
	return cmd
}

func printLink(ctx context.Context, a *client.App, c *client.Client, ttl time.Duration) error {
	body, err := json.Marshal(holonv1.LinkRequest{TTLSeconds: int32(ttl / time.Second)})
	if err != nil {
		return err
	}
	data, err := c.Do(ctx, client.Request{Method: http.MethodPost, Path: holonv1.LinksPath, Body: body})
	if err != nil {
		return err
	}
	var link holonv1.Link
	if err := c.Decode(data, &link); err != nil {
		return err
	}
	term.Fprintf(a.Out, "%s\n", link.URL)
	term.Fprintf(a.Err, "The link has your rights and works once, until %s. Browsers warn unless they trust the cluster's CA.\n",
		link.Expires.Local().Format(time.TimeOnly))
	return nil
}
