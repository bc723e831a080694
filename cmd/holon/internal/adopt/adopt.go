// Package adopt is 'holon defaults': it shows the defaults that later versions brought, and records what the
// administrator of an older cluster or Compose project decides about them.
package adopt

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state/defaults"
)

// NewCommand makes 'holon defaults'.
func NewCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "defaults",
		Short: "Show and adopt the defaults of newer versions",
		Long: `An update changes no default. New clusters and Compose projects get all defaults
of their version; older ones behave as before until you adopt them.`,
		Example: `  holon defaults
  holon defaults adopt --all
  holon defaults adopt isolate-networks --project shop`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return term.UnknownCommand(cmd, args[0])
			}
			return list(cmd.Context(), a, output)
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	c.AddCommand(
		newChoiceCommand(a, defaults.Adopted, &cobra.Command{
			Use: "adopt [NAME...]", Short: "Switch to new defaults",
			Long: `Switch the cluster, or a Compose project, to new defaults. Without names, adopt
all that are undecided. A project changes at its next 'holon compose up'.`,
			Example: "  holon defaults adopt host-search-domains\n  holon defaults adopt --project shop",
		}),
		newChoiceCommand(a, defaults.Declined, &cobra.Command{
			Use: "decline [NAME...]", Short: "Keep the earlier behaviour, or go back to it",
			Long: `Keep the earlier behaviour, or go back to it, so that 'holon status' stops
mentioning these defaults. Without names, decline all that are undecided.`,
			Example: "  holon defaults decline isolate-networks --project shop",
		}))
	return c
}

// row is one default of one owner, as -o json prints it.
type row struct {
	Name      defaults.Name `json:"name"`
	Project   string        `json:"project,omitempty"`
	Namespace string        `json:"namespace,omitempty"`
	State     string        `json:"state"`
	Effect    string        `json:"effect"`
}

func list(ctx context.Context, a *client.App, output string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	owners, err := readOwners(ctx, c, a.Namespace)
	if err != nil {
		return err
	}
	var rows []row
	var cells [][]string
	for _, o := range owners {
		for _, d := range o.known() {
			r := row{d.Name, o.project, o.namespace, cmp.Or(string(o.record.Choice(d.Name)), "undecided"), d.Effect}
			rows, cells = append(rows, r), append(cells, []string{o.String(), string(r.Name), r.State, r.Effect})
		}
	}
	if output != "" {
		return term.Print(a.Out, output, map[string]any{"items": rows})
	}
	term.PrintTable(a.Out, []string{"FOR", "DEFAULT", "STATE", "EFFECT"}, cells)
	if slices.ContainsFunc(owners, func(o owner) bool { return len(o.record.Pending(o.scope())) > 0 }) {
		term.Fprintf(a.Err, "\nTo adopt all that are undecided: holon defaults adopt --all\n")
	}
	return nil
}

// wish is what the command line asks for.
type wish struct {
	choice  defaults.Choice
	names   []string // empty: all that are undecided
	project string   // empty: the cluster
	all     bool     // the cluster and every project
}

func newChoiceCommand(a *client.App, choice defaults.Choice, c *cobra.Command) *cobra.Command {
	w := wish{choice: choice}
	c.Flags().StringVarP(&w.project, "project", "p", "", "a Compose project, instead of the cluster")
	c.Flags().BoolVar(&w.all, "all", false, "the cluster and all Compose projects")
	c.ValidArgsFunction = cobra.FixedCompletions(allNames(), cobra.ShellCompDirectiveNoFileComp)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		w.names = args
		if err := w.check(); err != nil {
			return err
		}
		return w.carryOut(cmd.Context(), a)
	}
	return c
}

func allNames() (names []string) {
	for _, d := range defaults.All {
		names = append(names, string(d.Name))
	}
	return names
}

func (w wish) check() error {
	if w.all && w.project != "" {
		return term.Usagef("--all cannot be used with --project")
	}
	for _, name := range w.names {
		switch i := slices.Index(allNames(), name); {
		case i < 0:
			return term.Usagef("there is no default %q%s", name, term.Suggest(name, allNames()))
		case w.all:
		case defaults.All[i].Scope == defaults.Project && w.project == "":
			return term.Usagef("%s is a default of Compose projects; name one with --project, or use --all", name)
		case defaults.All[i].Scope == defaults.Cluster && w.project != "":
			return term.Usagef("%s is a default of the whole cluster; leave out --project", name)
		}
	}
	return nil
}

// changes lists the defaults of an owner that the wish changes.
func (w wish) changes(o owner) (names []defaults.Name, err error) {
	for _, d := range o.known() {
		now := o.record.Choice(d.Name)
		meant := slices.Contains(w.names, string(d.Name)) || len(w.names) == 0 && now == defaults.Undecided
		if !meant || now == w.choice {
			continue
		}
		if d.Final && now == defaults.Adopted {
			return nil, fmt.Errorf("%s cannot go back on %s: its services could start with other data than they have now", o, d.Name)
		}
		names = append(names, d.Name)
	}
	return names, nil
}

func (w wish) carryOut(ctx context.Context, a *client.App) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	owners, err := readOwners(ctx, c, a.Namespace)
	if err != nil {
		return err
	}
	owners = slices.DeleteFunc(owners, func(o owner) bool { return !w.all && o.project != w.project })
	if len(owners) == 0 {
		return fmt.Errorf("there is no Compose project %q; 'holon defaults' lists them", w.project)
	}
	changes := make([][]defaults.Name, len(owners))
	for i, o := range owners { // all first, so that a refusal changes nothing
		if changes[i], err = w.changes(o); err != nil {
			return err
		}
	}
	if len(slices.Concat(changes...)) == 0 {
		term.Fprintf(a.Out, "nothing to change\n")
	}
	for i, o := range owners {
		if len(changes[i]) == 0 {
			continue
		}
		if err := o.write(ctx, c, changes[i], w.choice); err != nil {
			return err
		}
		for _, name := range changes[i] {
			term.Fprintf(a.Out, "%v: %v %v\n", o, name, w.choice)
		}
		if o.scope() == defaults.Project {
			term.Fprintf(a.Err, "Run 'holon compose up' for %v to put this into effect.\n", o)
		}
	}
	return nil
}
