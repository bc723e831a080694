// Package inspect has the verbs that show objects: get, describe, events and top.
package inspect

import (
	"context"
	"net/url"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

// getOptions are the flags of `get`.
type getOptions struct {
	output         string
	selector       string
	fieldSelector  string
	allNamespaces  bool
	watch          bool
	watchOnly      bool
	showLabels     bool
	noHeaders      bool
	ignoreNotFound bool
}

func NewGetCommand(a *client.App) *cobra.Command {
	var o getOptions
	c := &cobra.Command{
		Use:   "get KIND [NAME...] | KIND/NAME...",
		Short: "List objects",
		Long: `List objects in a table, or in full with -o yaml or -o json.

KIND is a plural, singular or short name (pods, pod, po), several of them
separated by commas, or all.`,
		Example: `  holon get pods                       # in this namespace
  holon get po,deploy -A               # in all namespaces
  holon get pods -l app=web -o wide    # with node and address
  holon get deploy/web -o yaml         # the whole object
  holon get pods -w                    # keep printing changes`,
		Args:              client.TargetArgs,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.watchOnly {
				o.watch = true
			}
			return get(cmd.Context(), a, o, args)
		},
	}
	term.AddOutputFlag(c, &o.output, "wide", "json", "yaml", "name", "jsonpath")
	f := c.Flags()
	f.StringVarP(&o.selector, "selector", "l", "", "only objects with these labels: app=web,tier!=db")
	f.StringVar(&o.fieldSelector, "field-selector", "", "only objects with these fields: spec.nodeName=n1")
	f.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "in every namespace")
	f.BoolVarP(&o.watch, "watch", "w", false, "after the list, keep printing changes")
	f.BoolVar(&o.watchOnly, "watch-only", false, "print only changes, not the list")
	f.BoolVar(&o.showLabels, "show-labels", false, "add a column with labels")
	f.BoolVar(&o.noHeaders, "no-headers", false, "do not print headers")
	f.BoolVar(&o.ignoreNotFound, "ignore-not-found", false, "do not fail if an object does not exist")
	return c
}

func get(ctx context.Context, a *client.App, o getOptions, args []string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	targets, err := c.FindTargets(ctx, args)
	if err != nil {
		return err
	}
	if err := o.check(targets); err != nil {
		return err
	}
	if o.allNamespaces {
		c.Namespace = ""
	}
	switch {
	case o.watch:
		return getWatch(ctx, a, c, o, targets[0])
	case o.output == "" || o.output == "wide":
		return getTables(ctx, a, c, o, targets)
	}
	return getObjects(ctx, a, c, o, targets)
}

func (o getOptions) check(targets []client.Target) error {
	if err := client.CheckSelection(targets, o.selector+o.fieldSelector, o.allNamespaces); err != nil {
		return err
	}
	if o.watch && (len(targets) > 1 || len(targets[0].Names) > 1) {
		return term.Usagef("-w works with one kind or one object at a time")
	}
	return nil
}

// query holds the selectors of a list or watch.
func (o getOptions) query() url.Values {
	q := url.Values{}
	if o.selector != "" {
		q.Set("labelSelector", o.selector)
	}
	if o.fieldSelector != "" {
		q.Set("fieldSelector", o.fieldSelector)
	}
	return q
}

func getObjects(ctx context.Context, a *client.App, c *client.Client, o getOptions, targets []client.Target) error {
	var all []*unstructured.Unstructured
	var absent []error
	for _, t := range targets {
		answers, missing, err := cli.Fetch(ctx, c, t, o.query(), client.AcceptJSON)
		if err != nil {
			return err
		}
		absent = append(absent, missing...)
		for _, data := range answers {
			objects, err := c.DecodeObjects(data)
			if err != nil {
				return err
			}
			if o.output == "name" {
				for _, obj := range objects {
					term.Fprintf(a.Out, "%v\n", t.Name(obj.GetName()))
				}
			}
			all = append(all, objects...)
		}
	}
	single := len(targets) == 1 && len(targets[0].Names) == 1
	if o.output != "name" && (len(all) > 0 || !single) {
		if err := term.PrintObjects(a.Out, o.output, all, single); err != nil {
			return err
		}
	}
	return o.checkAbsent(a, absent)
}

func (o getOptions) checkAbsent(a *client.App, absent []error) error {
	if o.ignoreNotFound {
		return nil
	}
	return cli.ReportMissing(a, absent)
}
