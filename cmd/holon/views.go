package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/view"
)

// show prints the document at a path, as text unless a format is asked for. With watch it prints each new one, too.
func show[T any](ctx context.Context, a *app, path, output string, watch bool, text func(io.Writer, T)) error {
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

func printReach(w io.Writer, list view.ReachList) {
	var rows [][]string
	for _, r := range list.Items {
		rows = append(rows, []string{
			r.Node, fmt.Sprintf("%d/%d", r.Reached, r.Counted), viewWords(r.Majority), fmt.Sprint(r.Records),
			cmp.Or(strings.Join(r.Unreachable, ","), "-"),
		})
	}
	for _, node := range list.Missing {
		rows = append(rows, []string{node, "-", "no answer", "-", "-"})
	}
	term.PrintTable(w, []string{"NODE", "REACHES", "VIEW", "OBJECTS", "UNREACHABLE"}, rows)
}

func printWhyList(w io.Writer, list view.WhyList) {
	var rows [][]string
	for _, item := range list.Items {
		for _, s := range item.Slots {
			rows = append(rows, []string{
				item.Namespace, strings.ToLower(item.Kind) + "/" + item.Name, item.Scheduler, slotName(s.Index),
				cmp.Or(s.Home, "-"), cmp.Or(s.StandIn, "-"), strings.Join(s.Reasons, "; "),
			})
		}
	}
	term.PrintTable(w, []string{"NAMESPACE", "WORKLOAD", "SCHEDULER", "SLOT", "HOME", "STAND-IN", "REASON"}, rows)
}
