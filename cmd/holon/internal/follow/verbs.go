package follow

import (
	"cmp"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// row is one source, as -o json prints it.
type row struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	URL       string `json:"url"`
	Branch    string `json:"branch,omitempty"`
	Path      string `json:"path,omitempty"`
	Release   string `json:"release,omitempty"`
	State     string `json:"state"`
	Commit    string `json:"commit,omitempty"`
	Node      string `json:"node,omitempty"`
	Message   string `json:"message,omitempty"`
}

func newListCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the followed repositories and their commits",
		Example: "  holon follow ls",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var list struct {
				Items []state.GitSource `json:"items"`
			}
			if err := c.Get(cmd.Context(), sources.Path(a.Namespace, ""), nil, &list); err != nil {
				return err
			}
			rows, cells := []row{}, [][]string{}
			for i := range list.Items {
				g := &list.Items[i]
				s := g.Summary()
				message := cmp.Or(s.Message, s.Run.Commit.Subject+unpruned(&s))
				rows = append(rows, row{g.Namespace, g.Name, g.Spec.URL, g.Spec.Branch, g.Spec.Path, g.Spec.Release, s.State, s.Run.Commit.ID, s.Node, message})
				cells = append(cells, []string{g.Namespace, g.Name, s.State, cmp.Or(s.Run.Commit.Short(), "-"), cmp.Or(s.Node, "-"), message})
			}
			switch {
			case output != "":
				return term.Print(a.Out, output, map[string]any{"items": rows})
			case len(rows) == 0:
				term.Fprintf(a.Err, "The cluster follows no repository. Give it one: holon follow URL\n")
			default:
				term.PrintTable(a.Out, []string{"NAMESPACE", "NAME", "STATE", "COMMIT", "NODE", "MESSAGE"}, cells)
			}
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

// verb makes a command that acts on one source.
func verb(a *client.App, word, short string, run func(cmd *cobra.Command, c *client.Client, name string) error) *cobra.Command {
	return &cobra.Command{
		Use: word + " NAME", Short: short, Example: "  holon follow " + word + " home",
		Args: term.Args(1, 1, "the name of a source; see 'holon follow ls'"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := connect(a)
			if err != nil {
				return err
			}
			return run(cmd, c, args[0])
		},
	}
}

func newSyncCommand(a *client.App) *cobra.Command {
	var rewind, noWait bool
	var prune string
	c := verb(a, "sync", "Fetch and apply now, which also undoes edits by hand", func(cmd *cobra.Command, c *client.Client, name string) error {
		spec := map[string]any{"sync": Request()}
		if rewind {
			spec["rewind"] = Request()
		}
		if prune != "" {
			spec["prune"] = prune
		}
		if err := patchSpec(cmd.Context(), c, name, spec); err != nil || noWait {
			return err
		}
		return await(cmd.Context(), a, c, name)
	})
	c.Flags().BoolVar(&rewind, "rewind", false, "accept a head that is older than the applied commit")
	c.Flags().StringVar(&prune, "prune", "", "let this `COMMIT` prune most of what was applied")
	c.Flags().BoolVar(&noWait, "no-wait", false, "return before it is applied")
	return c
}

func newSuspendCommand(a *client.App, suspend bool) *cobra.Command {
	word, short, done := "resume", "Follow a suspended repository again", "resumed"
	if suspend {
		word, short, done = "suspend", "Apply no commits for a while", "suspended"
	}
	return verb(a, word, short, func(cmd *cobra.Command, c *client.Client, name string) error {
		if err := patchSpec(cmd.Context(), c, name, map[string]any{"suspend": suspend, "sync": Request()}); err != nil {
			return err
		}
		term.Fprintf(a.Out, "%s %s\n", name, done)
		return nil
	})
}

func newRemoveCommand(a *client.App) *cobra.Command {
	return verb(a, "rm", "Stop following a repository, and keep what it applied", func(cmd *cobra.Command, c *client.Client, name string) error {
		if err := tearDown(cmd.Context(), c, name); err != nil {
			return err
		}
		term.Fprintf(a.Out, "%s is no longer followed; what it applied stays\n", name)
		return nil
	})
}
