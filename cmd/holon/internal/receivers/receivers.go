// Package receivers is 'holon notify': it sets up, lists, tests and removes Receivers.
package receivers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

const (
	receiversPath = holonv1.Path + "/receivers"
	secretsPath   = "/api/v1/namespaces/" + metav1.NamespaceSystem + "/secrets"
)

// NewCommand makes 'holon notify'.
func NewCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("notify", "Be told of problems by ntfy, e-mail or webhook",
		`The cluster tells its receivers of each problem that lasts, and of its end.
A heartbeat lets a service outside notice when the whole cluster is dead.`,
		"  holon notify add ntfy https://ntfy.sh/my-secret-topic\n  holon notify ls",
		newAddCommand(a), newListCommand(a), newTestCommand(a), newRemoveCommand(a))
}

// ownSecret is the Secret that 'add' makes for a receiver. No other is ever changed or deleted.
func ownSecret(name string) corev1.SecretReference {
	return corev1.SecretReference{Namespace: metav1.NamespaceSystem, Name: "notify-" + name}
}

func list(ctx context.Context, c *client.Client) ([]state.Receiver, error) {
	var all struct {
		Items []state.Receiver `json:"items"`
	}
	err := c.Get(ctx, receiversPath, nil, &all)
	if apierrors.IsNotFound(err) {
		err = typed.TooOld(c, "without receivers")
	}
	return all.Items, err
}

// pick finds receivers by their names, or all if there are no names.
func pick(ctx context.Context, c *client.Client, names []string) ([]state.Receiver, error) {
	all, err := list(ctx, c)
	if err != nil || len(names) == 0 {
		return all, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(all, func(r state.Receiver) bool { return r.Name == name }) {
			return nil, fmt.Errorf("there is no receiver %q; 'holon notify ls' lists them", name)
		}
	}
	return slices.DeleteFunc(all, func(r state.Receiver) bool { return !slices.Contains(names, r.Name) }), nil
}

const noReceivers = "nobody is told of problems yet; begin with 'holon notify add'"

// row is one receiver, as -o json prints it.
type row struct {
	Name     string   `json:"name"`
	Type     string   `json:"type"`
	After    string   `json:"after,omitempty"`
	Every    string   `json:"every,omitempty"`
	Severity string   `json:"severity,omitempty"`
	Open     []string `json:"open"` // the IDs of the problems that were told and have not ended
	Waiting  int      `json:"waiting"`
	Last     string   `json:"lastDelivery,omitempty"`
	Error    string   `json:"error,omitempty"`
}

func rowOf(r *state.Receiver) row {
	ledger := r.Status.Merged()
	out := row{Name: r.Name, Type: r.Spec.Type, Open: []string{}, Waiting: len(ledger.Queue), Last: ledger.Last}
	if period := spell(r.Spec.Period()); r.Spec.Type == state.ReceiverHeartbeat {
		out.Every = period
	} else {
		out.After, out.Severity = period, cmp.Or(r.Spec.Severity, state.DefaultReceiverSeverity)
	}
	for _, e := range ledger.Told {
		if !e.Ended && !slices.Contains(out.Open, e.ID) {
			out.Open = append(out.Open, e.ID)
		}
	}
	for _, f := range ledger.Failing {
		out.Error = f.Error
	}
	return out
}

// spell writes a duration without its trailing zeros.
func spell(d time.Duration) string {
	switch {
	case d > 0 && d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d > 0 && d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return d.String()
}

func (r *row) cells() []string {
	when, open, status := r.Severity+", after "+r.After, fmt.Sprint(len(r.Open)), "ok"
	if r.Every != "" {
		when, open = "every "+r.Every, "-"
	}
	switch last, err := time.Parse(time.RFC3339, r.Last); {
	case r.Error != "" && r.Waiting > 0:
		status = fmt.Sprintf("failing, %d waiting: %s", r.Waiting, r.Error)
	case r.Error != "":
		status = "failing: " + r.Error
	case r.Waiting > 0:
		status = fmt.Sprintf("%d waiting", r.Waiting)
	case err == nil:
		status = "last sent " + duration.HumanDuration(max(0, time.Since(last))) + " ago"
	}
	return []string{r.Name, r.Type, when, open, status}
}

func newListCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the receivers, and whether messages reach them",
		Example: "  holon notify ls",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			all, err := list(cmd.Context(), c)
			rows, cells := []row{}, [][]string{}
			for i := range all {
				rows = append(rows, rowOf(&all[i]))
				cells = append(cells, rows[i].cells())
			}
			switch {
			case err != nil:
				return err
			case output != "":
				return term.Print(a.Out, output, map[string]any{"items": rows})
			case len(rows) == 0:
				term.Fprintf(a.Err, "%s\n", noReceivers)
			default:
				term.PrintTable(a.Out, []string{"NAME", "TYPE", "WHEN", "OPEN", "STATUS"}, cells)
			}
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func newTestCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use: "test [NAME...]", Short: "Send a test message to some receivers, or to all",
		Example: "  holon notify test\n  holon notify test ntfy",
		RunE: func(cmd *cobra.Command, names []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			chosen, err := pick(cmd.Context(), c, names)
			if err == nil && len(chosen) == 0 {
				err = errors.New(noReceivers)
			}
			for i := range chosen {
				r := &chosen[i]
				err = errors.Join(err, test(cmd.Context(), a, c, r, holonv1.ReceiverTest{Name: r.Name}))
			}
			return err
		},
	}
}

func test(ctx context.Context, a *client.App, c *client.Client, r *state.Receiver, request holonv1.ReceiverTest) error {
	what := "a test message"
	if r.Spec.Type == state.ReceiverHeartbeat {
		what = "a heartbeat"
	}
	progress := a.StartProgress("sending %s to %s", what, r.Name)
	var result holonv1.ReceiverTested
	err := c.Post(ctx, holonv1.TestReceiverPath, request, &result)
	progress.Stop()
	if err != nil {
		return fmt.Errorf("%s did not get %s: %w", r.Name, what, err)
	}
	if result.Failure != "" {
		a.Warn(result.Failure)
	}
	term.Fprintf(a.Out, "%s: %s has sent %s\n", r.Name, result.Node, what)
	return nil
}

func newRemoveCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use: "rm NAME...", Aliases: []string{"remove"}, Short: "Remove receivers, and the Secrets that 'add' made for them",
		Example: "  holon notify rm ntfy",
		Args:    term.Args(1, -1, "the names of receivers, as 'holon notify ls' lists them"),
		RunE: func(cmd *cobra.Command, names []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			chosen, err := pick(cmd.Context(), c, names)
			for i := 0; err == nil && i < len(chosen); i++ {
				if err = remove(cmd.Context(), c, &chosen[i]); err == nil {
					term.Fprintf(a.Out, "%s removed\n", chosen[i].Name)
				}
			}
			return err
		},
	}
}

func remove(ctx context.Context, c *client.Client, r *state.Receiver) error {
	if err := typed.Delete(ctx, c, receiversPath+"/"+r.Name); err != nil {
		return err
	}
	ref := r.Spec.SecretRef
	rest, err := list(ctx, c)
	if err != nil || ref != ownSecret(r.Name) || slices.ContainsFunc(rest, func(o state.Receiver) bool { return o.Spec.SecretRef == ref }) {
		return err
	}
	return typed.DeleteIfThere(ctx, c, secretsPath+"/"+ref.Name)
}
