package nodes

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

func newMovedCommand(a *client.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "moved NODE",
		Short: "Go on after a node's data directory was moved",
		Long: `Confirm that the data directory of a node was moved to another disk or machine.
holon cannot tell that from a restored backup or a clone, so such a node does not
vote, and is not the primary of its replicated volumes. Mostly other nodes take
over. Where they cannot, 'holon status' asks for this command.

Run it only if the node was stopped before the directory was copied, and the old
directory has not been used since and never will be. It is refused if another
node has newer data, or is out of reach and could have some.

The command says what it would do, and asks. Scripts need --yes.`,
		Example: "  holon node moved n1",
		Args:    term.Args(1, 1, "the name of a node"), ValidArgsFunction: a.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error { return acceptMove(cmd.Context(), a, args[0], yes) },
	}
	cli.AddYesFlag(c, &yes)
	return c
}

func acceptMove(ctx context.Context, a *client.App, node string, yes bool) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	var plan, done holonv1.NodeMoved
	switch err := c.Post(ctx, holonv1.MovedPath, holonv1.NodeMove{Node: node, DryRun: true}, &plan); {
	case apierrors.IsNotFound(err):
		return fmt.Errorf("the node that was asked has a version of holon without this command; run it on %s", node)
	case err != nil:
		return err
	case len(plan.Claims)+len(plan.Voters) == 0:
		term.Fprintf(a.Out, "nothing waits for a move of %s to be confirmed\n", node)
		return nil
	}
	if !yes {
		term.Fprintf(a.Err, "If the data directory of %s is its newest, and the old one stays out of use:\n  %s\n", node, strings.Join(movedWords(plan), "\n  "))
		question := cli.Question{Text: "Was it moved, and not restored from a backup or cloned?", Script: term.Usagef("nothing was changed; add --yes to confirm that")}
		if err := question.Ask(ctx, a); err != nil {
			return err
		}
	}
	if err := c.Post(ctx, holonv1.MovedPath, holonv1.NodeMove{Node: node}, &done); err != nil {
		return err
	}
	for _, line := range movedWords(done) {
		term.Fprintf(a.Out, "%s\n", line)
	}
	return nil
}

func movedWords(m holonv1.NodeMoved) (lines []string) {
	if len(m.Claims) > 0 {
		lines = append(lines, fmt.Sprintf("%s goes on as the primary of %s", m.Node, strings.Join(m.Claims, ", ")))
	}
	if len(m.Voters) > 0 {
		lines = append(lines, fmt.Sprintf("the voters begin anew with %s, so pods that run at most once wait for 2 minutes", strings.Join(m.Voters, ", ")))
	}
	return lines
}
