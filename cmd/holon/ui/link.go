package ui

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/access"
	"holon/node/api/holonv1"
)

const dateAndMinute = "2006-01-02 15:04"

// printCode is --link. Only the link goes to stdout.
func printCode(ctx context.Context, a *client.App, c *client.Client, o options) error {
	var code holonv1.Code
	err := c.Post(ctx, holonv1.CodesPath, holonv1.CodeRequest{
		TTLSeconds: int32(o.ttl / time.Second), SessionTTLSeconds: int32(o.sessionTTL / time.Second), User: o.user, Groups: o.groups,
		ThisNode: a.Context != "" && a.Context != access.AnyNode,
	}, &code)
	switch {
	case !o.needsCodes && (apierrors.IsNotFound(err) || apierrors.IsForbidden(err)): // as an older node says, by who asks
		return printLink(ctx, a, c, o.ttl)
	case apierrors.IsNotFound(err):
		return errors.New(c.Server + " can only make a plain --link: update holon there, or choose another node with --context")
	case err != nil:
		return err
	case o.output != "":
		code.QR = nil
		return term.Print(a.Out, o.output, code)
	}
	if term.IsTerminal(a.Err) && term.IsTerminal(a.Out) {
		term.PrintQR(a.Err, code.QR)
	}
	term.Fprintf(a.Out, "%s\n", code.URL)
	term.Fprintf(a.Err, "Or open %s and type the code %s\n", code.Server, code.Code)
	term.Fprintf(a.Err, "It works once, until %s, and signs in %s until %s.\n",
		code.Expires.Local().Format(time.TimeOnly), code.User, code.SessionExpires.Local().Format(dateAndMinute))
	term.Fprintf(a.Err, "If the browser warns, see 'holon ca --help'. If it gets no answer, open that\nTCP port in the firewall of every node.\n")
	return nil
}

// printLink asks a node that has no codes.
func printLink(ctx context.Context, a *client.App, c *client.Client, ttl time.Duration) error {
	var link holonv1.Link
	if err := c.Post(ctx, holonv1.LinksPath, holonv1.LinkRequest{TTLSeconds: int32(ttl / time.Second)}, &link); err != nil {
		return err
	}
	term.Fprintf(a.Out, "%s\n", link.URL)
	term.Fprintf(a.Err, "The link has your rights and works once, until %s. Browsers warn unless they trust the cluster's CA.\n",
		link.Expires.Local().Format(time.TimeOnly))
	return nil
}
