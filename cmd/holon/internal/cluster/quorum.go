package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

const acceptFlag = "i-accept-two-copies"

func NewQuorumCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "quorum",
		Short: "Show who votes, and which pods hold a lease",
		Long: `Show the voters as one node sees them, whether its side of the cluster can
agree, and which pods hold a lease or wait for one.

Pods that run at most once (holon.dev/at-most-once), Leases by majority and the
failover of a replicated volume need more than half of the voters. holon chooses
and replaces the voters itself: one among up to two members, three among three
or four, and five among more. A witness is a member that votes and runs no pods.
A fence is the number of a lease, which grows with each new holder; containers
find it in $HOLON_FENCE.`,
		Example: `  holon quorum
  holon --context n3 quorum -o json   # as n3 sees it
  holon quorum recover --dry-run      # after most voters were lost for good`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return term.UnknownCommand(cmd, args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return show(cmd.Context(), a, holonv1.QuorumPath, output, false, printQuorum)
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	c.AddCommand(newRecoverCommand(a))
	return c
}

func printQuorum(w io.Writer, q holonv1.Quorum) {
	term.PrintWrapped(w, "", "As seen by "+q.Node+": "+quorumVerdict(&q))
	if q.CalmSeconds > 0 {
		term.PrintWrapped(w, "- ", fmt.Sprintf("After the recovery, no pod gets a lease for another %v.", time.Duration(q.CalmSeconds)*time.Second))
	}
	if len(q.Next) > 0 {
		term.PrintWrapped(w, "- ", "The voters are changing to "+voterNames(q.Next)+". Until that is done, both sets need a majority.")
	}
	var rows [][]string
	for i, v := range slices.Concat(q.Voters, q.Next) {
		if i < len(q.Voters) || !slices.Contains(q.Voters, v) {
			rows = append(rows, []string{v.Name, voterState(v), map[bool]string{true: "witness", false: "node"}[v.Witness]})
		}
	}
	if len(rows) > 0 {
		term.Fprintf(w, "\n")
		term.PrintTable(w, []string{"VOTER", "STATE", "ROLE"}, rows)
	}
	printLeasedPods(w, q.Pods)
}

func quorumVerdict(q *holonv1.Quorum) string {
	switch {
	case len(q.Voters) == 0 && len(q.Awaits) > 0:
		return "there are no voters until these members are in reach and up to date: " + strings.Join(q.Awaits, ", ")
	case len(q.Voters) == 0:
		return "there are no voters yet; if that lasts, see 'holon quorum recover'"
	case q.InReach:
		return "this side can agree"
	case q.LostForGood:
		return "no side can agree, because too many voters are lost for good; see 'holon quorum recover'"
	}
	return "this side cannot agree, because it reaches no majority of the voters; bring them back, or see 'holon quorum recover' if they are gone for good"
}

func voterState(v holonv1.Voter) string {
	switch {
	case v.Lost:
		return "lost for good"
	case v.InReach:
		return "in reach"
	}
	return "out of reach"
}

func voterNames(voters []holonv1.Voter) string {
	names := make([]string, len(voters))
	for i, v := range voters {
		names[i] = v.Name
	}
	return strings.Join(names, ", ")
}

// printLeasedPods puts the reasons for waiting below the table, where no column cuts them short.
func printLeasedPods(w io.Writer, pods []holonv1.LeasedPod) {
	if len(pods) == 0 {
		term.Fprintf(w, "\nNo pod holds a lease or waits for one.\n")
		return
	}
	var rows [][]string
	for _, p := range pods {
		fence, lease := "-", "waits"
		if p.Fence != 0 {
			fence, lease = fmt.Sprint(p.Fence), "holds"
		}
		if p.Unheard {
			lease = "unknown"
		}
		rows = append(rows, []string{p.Namespace, p.Name, p.Node, lease, fence})
	}
	term.Fprintf(w, "\n")
	term.PrintTable(w, []string{"NAMESPACE", "POD", "NODE", "LEASE", "FENCE"}, rows)
	for _, p := range pods {
		if p.Waits != "" && !p.Unheard {
			term.PrintWrapped(w, "- ", fmt.Sprintf("%s/%s waits: %s", p.Namespace, p.Name, p.Waits))
		}
	}
}

func newRecoverCommand(a *client.App) *cobra.Command {
	var dryRun, accepted bool
	c := &cobra.Command{
		Use:   "recover",
		Short: "Choose new voters after most of them were lost for good",
		Long: `Choose new voters among the members that one node reaches. Use it only when half
of the voters or more are gone for good: holon replaces fewer by itself, and
those that are only out of reach count again when they return.

Nobody can check that the former voters are gone. If they are alive elsewhere,
pods that should run at most once run twice, and Leases have two holders. So
switch those machines off first, and recover on one side only.

The command shows what it would do and what that risks, and then asks.`,
		Example: `  holon quorum recover --dry-run
  holon quorum recover
  holon quorum recover --` + acceptFlag + `   # without a terminal`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return recoverQuorum(cmd.Context(), a, dryRun, accepted) },
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only show who would vote, and the risks")
	c.Flags().BoolVar(&accepted, acceptFlag, false, "do not ask; accept that pods run twice if the former voters are alive")
	return c
}

func recoverQuorum(ctx context.Context, a *client.App, dryRun, accepted bool) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	var plan, done holonv1.QuorumRecovered
	if err := c.Post(ctx, holonv1.RecoverQuorumPath, holonv1.QuorumRecovery{DryRun: true}, &plan); err != nil {
		return err
	}
	printRecoveryPlan(a.Out, &plan)
	if dryRun {
		term.Fprintf(a.Out, "nothing was changed (dry run)\n")
		return nil
	}
	question := cli.Question{
		Text: "Are the former voters gone for good, and shall these replace them?", Yes: accepted,
		Script: term.Usagef("nothing was done; to go on without a terminal, add --%s", acceptFlag),
	}
	if err := question.Ask(ctx, a); err != nil {
		return err
	}
	if err := c.Post(ctx, holonv1.RecoverQuorumPath, holonv1.QuorumRecovery{AcceptTwoCopies: true}, &done); err != nil {
		return err
	}
	term.PrintWrapped(a.Out, "", "The voters are now "+strings.Join(done.Voters, ", ")+". 'holon quorum' says when pods get leases again.")
	return nil
}

func printRecoveryPlan(w io.Writer, plan *holonv1.QuorumRecovered) {
	var former []string
	for _, v := range plan.Former {
		former = append(former, v.Name+" ("+voterState(v)+")")
	}
	term.Fprintf(w, "As seen by %s:\n", plan.Node)
	term.PrintWrapped(w, "Former voters:  ", strings.Join(former, ", "))
	term.PrintWrapped(w, "New voters:     ", strings.Join(plan.Voters, ", "))
	term.Fprintf(w, "\nWhat a recovery risks:\n")
	for _, risk := range []string{
		"If the former voters are alive elsewhere, pods that should run at most once run twice, and Leases have two holders. Switch those machines off first.",
		"A CronJob's last due time may run again.",
		"No pod gets a lease for about 2 minutes, until all earlier leases have run out.",
	} {
		term.PrintWrapped(w, "- ", risk)
	}
	term.Fprintf(w, "\n")
}
