// Package apps is 'holon apps'. The verbs that change an application are in the packages below it.
package apps

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state/defaults"
	"holon/node/api/holonv1"
)

// NewCommand makes 'holon apps', with more verbs.
func NewCommand(a *client.App, more ...*cobra.Command) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "apps [APP]",
		Short: "Show whether applications answer, survive and are backed up",
		Long: `Show of each application whether it answers, whether it would survive the loss of
any one machine, and whether its data is backed up. Each "no" comes with the
command that mends it.

An application is a Compose project, a Helm release, or else a namespace. Its
published ports and Ingress hosts are tried as a client would try them.

It covers all namespaces unless you give -n. APP is NAME or NAMESPACE/NAME.`,
		Example: `  holon apps
  holon apps shop
  holon apps -o json`,
		Args:              term.Args(0, 1, "an application"),
		ValidArgsFunction: Complete(a),
		RunE:              func(cmd *cobra.Command, args []string) error { return show(cmd.Context(), a, args, output) },
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	c.AddCommand(append(more, acceptCommand(a))...)
	return c
}

func show(ctx context.Context, a *client.App, args []string, output string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	if len(args) == 1 {
		app, err := Find(ctx, c, args[0], true)
		if err != nil {
			return err
		}
		if output != "" {
			return term.Print(a.Out, output, app)
		}
		PrintVerdict(a.Out, app)
		return nil
	}
	list, err := List(ctx, c, "", true)
	switch {
	case err != nil:
		return err
	case output != "":
		return term.Print(a.Out, output, list)
	case len(list.Items) == 0:
		term.Fprintf(a.Err, "No applications found. Start one with 'holon compose up' or 'holon apply -f FILE'.\n")
	default:
		printTable(a.Out, list.Items)
	}
	return nil
}

// List asks for the applications of a name, which is NAME, NAMESPACE/NAME, or empty for all.
func List(ctx context.Context, c *client.Client, name string, fresh bool) (list holonv1.AppList, err error) {
	query := url.Values{"name": {name}, "fresh": {strconv.FormatBool(fresh)}}
	if namespace, rest, found := strings.Cut(name, "/"); found {
		query.Set("namespace", namespace)
		query.Set("name", rest)
	} else if c.NamespaceSet {
		query.Set("namespace", c.Namespace)
	}
	// An earlier version refuses the path to a confined user before it finds that it has no such path.
	if err = c.Get(ctx, holonv1.AppsPath, query, &list); apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		err = fmt.Errorf("%s runs a version of holon that knows no applications; update it: %w", c.Server, err)
	}
	return list, err
}

// Find asks for one application. If several namespaces have one of that name, it is that of the context.
func Find(ctx context.Context, c *client.Client, name string, fresh bool) (holonv1.App, error) {
	if name == "" || strings.HasSuffix(name, "/") {
		return holonv1.App{}, term.Usagef("name an application; 'holon apps' lists them")
	}
	list, err := List(ctx, c, name, fresh)
	own := slices.IndexFunc(list.Items, func(app holonv1.App) bool { return app.Namespace == c.Namespace })
	switch {
	case err != nil:
		return holonv1.App{}, err
	case len(list.Items) == 0:
		return holonv1.App{}, fmt.Errorf("there is no application %q; 'holon apps' lists them", name)
	case len(list.Items) > 1 && own < 0:
		return holonv1.App{}, fmt.Errorf("several namespaces have an application %s; name one, as in %s/%[1]s", name, list.Items[0].Namespace)
	}
	return list.Items[max(own, 0)], nil
}

// Complete offers the names of applications for a first argument.
func Complete(a *client.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
		if c, err := a.Connect(); err == nil && len(args) == 0 {
			list, _ := List(cmd.Context(), c, "", false) // a shell has no place for an error
			for i := range list.Items {
				names = append(names, list.Items[i].Name)
			}
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

func acceptCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:   "accept APP",
		Short: "Accept that an application no longer survives a lost machine",
		Long: `An application that used to survive the loss of any one machine and no longer
would is a problem. If you mean it to be so, this ends the problem within a
minute. It is watched again once it survives again.`,
		Example:           "  holon apps accept shop",
		Args:              term.Args(1, 1, "an application"),
		ValidArgsFunction: Complete(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			app, err := Find(cmd.Context(), c, args[0], true)
			if err != nil {
				return err
			}
			if app.Survives.Answer == holonv1.Yes {
				return fmt.Errorf("%s survives the loss of any one machine, so there is nothing to accept", app.Name)
			}
			patch := map[string]any{"data": map[string]any{holonv1.SurvivorKey(app.Namespace, app.Name): nil}}
			path := "/api/v1/namespaces/" + defaults.ClusterRecord + "/configmaps/" + holonv1.SurvivorsRecord
			err = typed.Patch(cmd.Context(), c, path, patch)
			if err != nil && !apierrors.IsNotFound(err) {
				return err
			}
			term.Fprintf(a.Out, "%s is no longer expected to survive the loss of a machine\n", app.Name)
			return nil
		},
	}
}
