// Package cluster has the verbs about the cluster as a whole: status, why, what-if, rebalance,
// quorum, conflicts, compact, sync and secrets.
package cluster

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/api/view"
)

func NewStatusCommand(a *client.App) *cobra.Command {
	var output string
	var watch, all, full, checked bool
	c := &cobra.Command{
		Use: "status",
		Example: `  holon status
  holon --context n3 status   # as n3 sees the cluster
  holon status --check        # for a monitor`,
		Short: "Show one node's view of the cluster",
		Long: `Show the cluster as one node sees it: its members, whether it can reach more
than half of them, and its problems: the worst first, each with its cause and
the next step. Use --context to ask another node and compare.

With --check, the exit code is that of a Nagios plugin: 0 for no problem or only
notices, 1 for warnings, 2 for a critical problem, and 3 if it is not known.

` + Glossary,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case checked && (watch || all || full):
				return unknown(a, output, "--check cannot be used with --watch, --all-nodes or --full")
			case checked:
				return check(cmd.Context(), a, output)
			case all && (watch || full):
				return term.Usagef("--all-nodes cannot be used with --watch or --full")
			case all:
				return show(cmd.Context(), a, holonv1.ReachPath, output, false, printReach)
			case full:
				return show[view.Frame](cmd.Context(), a, holonv1.ViewPath, cmp.Or(output, "json"), watch, nil)
			}
			return show(cmd.Context(), a, holonv1.StatusPath, output, watch, printClusterStatus)
		},
	}
	c.Flags().BoolVarP(&watch, "watch", "w", false, "keep running and print each change")
	c.Flags().BoolVar(&checked, "check", false, "print a verdict for a monitor, and end with its code")
	c.Flags().BoolVar(&all, "all-nodes", false, "ask every node whom it reaches")
	c.Flags().BoolVar(&full, "full", false, "print the whole view that the console shows, as JSON")
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

// shortIDLength is how much of the cluster's ID a terminal shows.
const shortIDLength = 8

func printClusterStatus(w io.Writer, s holonv1.ClusterStatus) {
	if term.Width(w) > 0 {
		s.Cluster = s.Cluster[:min(len(s.Cluster), shortIDLength)]
	}
	term.PrintWrapped(w, "", fmt.Sprintf("Cluster %s, as seen by %s: %s (%d of %d counted members)",
		s.Cluster, s.Node, viewWords(s.Majority), s.Reached, s.Counted))
	term.Fprintf(w, "%d objects; container runtime of this node: %s\n", s.Records, cmp.Or(s.Runtime, "none"))
	if s.ServicePath != "" {
		term.PrintWrapped(w, "Path to Services: ", s.ServicePath)
	}
	if s.Voters != "" {
		term.PrintWrapped(w, "Voters: ", s.Voters)
	}
	notes := s.Notes
	if s.Problems == nil { // an older node
		notes = s.Sentences
	} else if len(s.Problems) == 0 {
		notes = append([]string{"No problems."}, notes...)
	}
	for _, line := range notes {
		term.PrintWrapped(w, "- ", line)
	}
	printProblems(w, s.Problems, time.Now())
	term.Fprintf(w, "\n")
	var rows [][]string
	for _, m := range s.Members {
		rows = append(rows, []string{m.Name, m.State, cmp.Or(m.Since, "-"), cmp.Or(m.Runtime, "-"), cmp.Or(m.Server, "-"), m.Peer})
	}
	term.PrintTable(w, []string{"NAME", "STATE", "SINCE", "RUNTIME", "SERVER", "PEER"}, rows)
}

// viewWords says whether a node sees more than half of the cluster.
func viewWords(majority bool) string {
	if majority {
		return "majority reachable"
	}
	return "majority not reachable"
}

func NewSyncCommand(a *client.App) *cobra.Command {
	confirm := &cobra.Command{
		Use:   "confirm",
		Short: "Let a node that was away drop the objects that the others have deleted",
		Example: `  holon status            # lists what would be dropped
  holon sync confirm`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			c.Stay() // or another node would drop its objects
			return cli.FollowProgress(cmd.Context(), a, c, holonv1.ConfirmSyncPath)
		},
	}
	return term.GroupCommand("sync", "Confirm that a returning node may drop deleted objects",
		`Let a node that was away for a long time drop the objects that the others have
deleted meanwhile. It does this by itself unless they are more than a tenth of
all its objects. Then it keeps them, says so in 'holon status', and waits for
you to confirm.`,
		"  holon --context n3 status\n  holon --context n3 sync confirm", confirm)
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
