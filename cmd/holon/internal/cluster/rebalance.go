package cluster

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

func NewRebalanceCommand(a *client.App) *cobra.Command {
	var output string
	req := holonv1.RebalanceRequest{MaxMoves: 10}
	c := &cobra.Command{
		Use:   "rebalance",
		Short: "Move pods from busy nodes to emptier ones",
		Long: `Move replicas to nodes that suit them better: those with fewer pods of the same
workload, or with as many but a fifth more of the node free. Each pod keeps
running until its replacement is ready. PodDisruptionBudgets are respected. Pods
that must not run twice do not move: bare Pods, StatefulSets, DaemonSets, and
Deployments annotated holon.dev/stand-in: never.

Nothing is rebalanced automatically. The node that you ask must be able to reach
the majority.`,
		Example: `  holon rebalance --dry-run
  holon rebalance --max-moves 3`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if req.MaxMoves < 1 || req.MaxMoves > holonv1.RebalanceMovesMax {
				return term.Usagef("--max-moves must be between 1 and %d", holonv1.RebalanceMovesMax)
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var answer holonv1.Rebalanced
			if err := c.Post(cmd.Context(), holonv1.RebalancePath, req, &answer); err != nil {
				return fmt.Errorf("cannot read the answer: %w", err)
			}
			if output != "" {
				return term.Print(a.Out, output, answer)
			}
			printRebalanced(a, answer)
			return nil
		},
	}
	c.Flags().IntVar(&req.MaxMoves, "max-moves", req.MaxMoves, "maximum number of replicas to move")
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "only show what would move")
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func printRebalanced(a *client.App, r holonv1.Rebalanced) {
	if len(r.Moves) == 0 {
		term.Fprintf(a.Out, "nothing to rebalance\n")
		return
	}
	var rows [][]string
	for _, m := range r.Moves {
		rows = append(rows, []string{m.Namespace, workloadName(m.Kind, m.Name), fmt.Sprint(m.Slot), m.From, m.To, m.Why})
	}
	term.PrintTable(a.Out, []string{"NAMESPACE", "WORKLOAD", "SLOT", "FROM", "TO", "WHY"}, rows)
	if r.DryRun {
		term.Fprintf(a.Out, "%s would move (dry run)\n", term.Plural(len(r.Moves), "slot"))
	}
}

func workloadName(kind, name string) string { return strings.ToLower(kind) + "/" + name }

func NewWhatIfCommand(a *client.App) *cobra.Command {
	var output string
	var lose []string
	c := &cobra.Command{
		Use:   "what-if --lose NODE[,NODE]",
		Short: "Show what would happen to pods and data if nodes were lost",
		Long: `Show where the pods of some nodes would run if those nodes were lost, and which
pods would have to wait and why, once all delays of their workloads have passed.
Nothing is changed. The node that you ask works this out from its own copy of
the state.

It also lists the claims whose data is on those nodes, each with the age of its
last good backup that is somewhere else. For a replicated volume it says whether a
copy would take over, and after how long.

The exit code is 0 if every pod would run, and 3 if not.`,
		Example: `  holon what-if --lose n3
  holon what-if --lose n3,n4 -o json
  holon what-if --lose n3 || echo "no room for what n3 runs"`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(lose) == 0 {
				return term.Usagef("specify the nodes to lose: --lose n3,n4")
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var answer holonv1.WhatIf
			if err := c.Get(cmd.Context(), holonv1.WhatIfPath, url.Values{"lose": lose}, &answer); err != nil {
				return err
			}
			if output != "" {
				err = term.Print(a.Out, output, answer)
			} else {
				printWhatIf(a, answer)
			}
			if err == nil && !answer.Fits {
				return cli.QuietExit(term.ExitUnplaced)
			}
			return err
		},
	}
	c.Flags().StringSliceVar(&lose, "lose", nil, "names of the nodes, separated by commas")
	_ = c.RegisterFlagCompletionFunc("lose", a.CompleteNodes)
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func printWhatIf(a *client.App, w holonv1.WhatIf) {
	term.PrintWrapped(a.Out, "", fmt.Sprintf("Without %s, as seen by %s: %s", strings.Join(w.Lose, ", "), w.Node, map[bool]string{
		true: "a majority is left, so replicas move for good", false: "no majority is left, so other nodes only run stand-ins",
	}[w.Majority]))
	if w.NoQuorum {
		term.PrintWrapped(a.Out, "", "The voters would have no majority: pods that run at most once would stop on all nodes, and Leases by "+
			"majority could not be taken or renewed, until voters return or you run 'holon quorum recover'.")
	}
	defer printLostData(a, w)
	switch {
	case len(w.Slots) > 0:
	case len(w.Data)+len(w.BackupTargets)+len(w.Replicated) > 0, w.NoQuorum:
		term.Fprintf(a.Out, "no replicas run there\n")
		return
	default:
		term.Fprintf(a.Out, "nothing would change: no replicas run there\n")
		return
	}
	term.Fprintf(a.Out, "\n")
	var rows [][]string
	for _, f := range w.Slots {
		rows = append(rows, []string{f.Namespace, workloadName(f.Kind, f.Name), fmt.Sprint(f.Slot), f.From, cmp.Or(f.To, "-"), f.State, f.Why})
	}
	term.PrintTable(a.Out, []string{"NAMESPACE", "WORKLOAD", "SLOT", "FROM", "TO", "STATE", "WHY"}, rows)
}

// printLostData says what would be gone if the nodes did not come back.
func printLostData(a *client.App, w holonv1.WhatIf) {
	if len(w.Replicated) > 0 {
		term.Fprintf(a.Out, "\nReplicated volumes:\n\n")
		var rows [][]string
		for _, v := range w.Replicated {
			rows = append(rows, []string{v.Namespace + "/" + v.Claim, v.From, cmp.Or(strings.Join(v.Left, ","), "-"), v.State, v.Why})
		}
		term.PrintTable(a.Out, []string{"CLAIM", "PRIMARY", "LEFT", "STATE", "WHY"}, rows)
	}
	if len(w.Data) > 0 {
		term.Fprintf(a.Out, "\nData that would be lost with their disks:\n\n")
		var rows [][]string
		for _, d := range w.Data {
			target, lost := "-", "everything"
			if d.LastGood != nil {
				target, lost = d.LastGood.Target, "changes since the backup"
			}
			rows = append(rows, []string{d.Namespace + "/" + d.Claim, d.Node, cli.BackupAge(d.LastGood), target, lost})
		}
		term.PrintTable(a.Out, []string{"CLAIM", "NODE", "BACKUP", "TARGET", "LOST"}, rows)
	}
	for _, d := range w.Data {
		if d.Path != "" {
			term.PrintWrapped(a.Out, "- ", d.Namespace+"/"+d.Claim+" is the bind mount "+d.Path)
		}
	}
	cli.ListUnsaved(a.Out, "Lost too, and in no backup:", w.Unsaved)
	if len(w.BackupTargets) > 0 {
		term.Fprintf(a.Out, "\n")
		term.PrintWrapped(a.Out, "", "The backups at "+strings.Join(w.BackupTargets, ", ")+" would be lost too: they are in a directory there.")
	}
}
