// Package audit is 'holon audit'.
package audit

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

type options struct {
	by, output string
	refused    bool
	since      time.Duration
	tail       int
}

// NewCommand makes 'holon audit'.
func NewCommand(a *client.App) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "audit [KIND[/NAME]]",
		Short: "Show who changed what, and who was refused",
		Long: `Show the requests that changed something, opened a session or were refused, from
all nodes in reach. An entry names the fields that changed, and never a value.

It covers all namespaces unless you give -n or name one object.`,
		Example: `  holon audit
  holon audit deploy/web -n shop
  holon audit --by alice --since 24h
  holon audit --refused`,
		Args:              cobra.MaximumNArgs(2),
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.run(cmd.Context(), a, args, cmd.Flags().Changed("namespace"))
		},
	}
	f := c.Flags()
	f.StringVar(&o.by, "by", "", "only the requests of this user")
	f.BoolVar(&o.refused, "refused", false, "only requests that were refused")
	f.DurationVar(&o.since, "since", 0, "only requests that are newer than this, such as 2h")
	f.IntVar(&o.tail, "tail", 100, "how many of the newest to show, up to "+strconv.Itoa(holonv1.AuditLimitMax))
	term.AddTableFlag(c, &o.output, "json", "yaml")
	return c
}

func (o *options) run(ctx context.Context, a *client.App, args []string, inNamespace bool) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	query := url.Values{"user": {o.by}, "refused": {strconv.FormatBool(o.refused)}, "since": {o.since.String()}, "limit": {strconv.Itoa(o.tail)}}
	if inNamespace {
		query.Set("namespace", c.Namespace)
	}
	if len(args) > 0 {
		targets, err := c.FindTargets(ctx, args)
		if err != nil {
			return err
		}
		if len(targets) != 1 || len(targets[0].Names) > 1 {
			return term.Usagef("name one kind, or one object")
		}
		t := targets[0]
		if query.Set("resource", t.GroupResource()); len(t.Names) > 0 {
			query.Set("name", t.Names[0])
			query.Set("namespace", c.NamespaceOf(t.Resource))
		}
	}
	var list holonv1.AuditList
	if err := c.Get(ctx, holonv1.AuditPath, query, &list); apierrors.IsNotFound(err) {
		return typed.TooOld(c, "that keeps no such record")
	} else if err != nil {
		return err
	}
	if len(list.Missing) > 0 {
		a.Warn("requests to " + strings.Join(list.Missing, ", ") + " are not shown: each node keeps its own record, and needs to be in reach and updated")
	}
	switch {
	case o.output != "":
		return term.Print(a.Out, o.output, list)
	case len(list.Items) == 0:
		term.Fprintf(a.Err, "No such requests are recorded.\n")
		return nil
	}
	var rows [][]string
	for i := range list.Items {
		rows = append(rows, rowOf(&list.Items[i]))
	}
	term.PrintTable(a.Out, []string{"TIME", "USER", "VERB", "NAMESPACE", "OBJECT", "RESULT"}, rows)
	return nil
}

func rowOf(e *holonv1.AuditEntry) []string {
	user := cmp.Or(e.User, "unknown at "+e.Source)
	if e.By != "" {
		user = e.By + " as " + user
	}
	object := e.Resource
	for _, part := range []string{e.Name, e.Subresource} {
		if part != "" {
			object += "/" + part
		}
	}
	result := []string{cmp.Or(strings.Join(e.Changed, ", "), "done")}
	if e.Code >= http.StatusBadRequest {
		result[0] = fmt.Sprintf("refused: %d %s", e.Code, http.StatusText(e.Code))
	}
	if result = append(result, e.Notes...); e.Missed > 0 {
		result = append(result, fmt.Sprintf("%d requests before it are not recorded", e.Missed))
	}
	return []string{e.Time.Local().Format(time.DateTime), user, e.Verb, cmp.Or(e.Namespace, "-"), object, strings.Join(result, "; ")}
}
