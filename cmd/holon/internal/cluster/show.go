package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

// show prints the document at a path, as text unless a format is asked for. With watch it prints each new one, too.
func show[T any](ctx context.Context, a *client.App, path, output string, watch bool, text func(io.Writer, T)) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	write := func(value T) error {
		if output != "" {
			return term.Print(a.Out, output, value)
		}
		text(a.Out, value)
		return nil
	}
	if !watch {
		var value T
		if err := c.Get(ctx, path, nil, &value); err != nil {
			return err
		}
		return write(value)
	}
	body, err := c.Open(ctx, client.Request{Path: path, Query: url.Values{"watch": {"true"}}})
	if err != nil {
		return err
	}
	defer body.Close()
	for decoder := json.NewDecoder(body); ; {
		var value T
		if err := decoder.Decode(&value); err != nil {
			return cmp.Or(ctx.Err(), fmt.Errorf("%s has ended the watch (%w); try again, or ask another node with --context", c.Server, err))
		}
		if err := write(value); err != nil {
			return err
		}
		if output != "json" {
			term.Fprintf(a.Out, "---\n")
		}
	}
}
