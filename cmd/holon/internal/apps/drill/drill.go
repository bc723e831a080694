// Package drill is `holon drill`. The planned move is made here, of steps that need no undoing, so that nothing is left if the
// command is killed. A restore drill runs on a node, see node/internal/apps/drill.
package drill

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

// command is one call of it.
type command struct {
	*client.App
	client *client.Client

	restore, dryRun, yes bool
	schedule, timeZone   string
	timeout              time.Duration
	output               string
}

// NewCommand makes it.
func NewCommand(a *client.App) *cobra.Command {
	d := &command{App: a}
	c := &cobra.Command{
		Use:   "drill [APP]",
		Short: "Prove that an application moves, or comes back from its backup",
		Long: `Move an application off each of its machines in turn, and report for how long it
did not answer. Its pods restart, and other applications are left alone. This is
a planned move: a power cut takes longer.

With --restore, start a copy of the application from its last backup instead,
wait until that is ready, and remove it. The copy is in a scratch namespace and
reaches nothing else. The application itself goes on. 'holon apps' shows the
result, and a failure is a problem.

It exits with 1 if the application or the copy does not come up. Without APP, it
lists the schedules.`,
		Example: `  holon drill shop
  holon drill shop --restore
  holon drill shop --restore --schedule '0 5 * * 0'   # every Sunday
  holon drill shop --restore --schedule none
  holon drill`,
		Args:              term.Args(0, 1, "an application"),
		ValidArgsFunction: apps.Complete(a),
		RunE:              d.run,
	}
	f := c.Flags()
	f.BoolVar(&d.restore, "restore", false, "prove the last backup with an isolated copy")
	f.StringVar(&d.schedule, "schedule", "", "with --restore: have the cluster do it at the times of `CRON`; none ends that")
	f.StringVar(&d.timeZone, "time-zone", "", "the `ZONE` of the schedule (default UTC)")
	f.DurationVar(&d.timeout, "timeout", 5*time.Minute, "how long to wait for it to come up, after each move or once the data is restored")
	f.BoolVar(&d.dryRun, "dry-run", false, "only say what would be done")
	cli.AddYesFlag(c, &d.yes)
	term.AddTableFlag(c, &d.output, "json", "yaml")
	return c
}

func (d *command) run(cmd *cobra.Command, args []string) (err error) {
	given := cmd.Flags().Changed
	switch {
	case len(args) == 0 && (d.restore || d.dryRun || given("schedule") || given("timeout")):
		return term.Usagef("name an application; 'holon apps' lists them")
	case given("schedule") && (!d.restore || d.schedule == ""):
		return term.Usagef("only a restore drill has a schedule: --restore --schedule CRON, or none")
	case given("schedule") && d.dryRun:
		return term.Usagef("--dry-run does not go with --schedule")
	case given("time-zone") && (d.schedule == "" || d.schedule == noSchedule):
		return term.Usagef("--time-zone needs --schedule CRON")
	case d.timeout < time.Second:
		return term.Usagef("--timeout must be at least 1s")
	}
	if d.client, err = d.Connect(); err != nil {
		return err
	}
	ctx := cmd.Context()
	switch {
	case len(args) == 0:
		return d.listSchedules(ctx)
	case d.schedule == noSchedule:
		return d.endSchedule(ctx, args[0])
	}
	app, err := apps.Find(ctx, d.client, args[0], !d.restore)
	switch {
	case err != nil:
		return err
	case d.schedule != "":
		return d.setSchedule(ctx, &app)
	case d.restore:
		return d.proveRestore(ctx, &app)
	}
	return d.proveMove(ctx, &app)
}

// words is where sentences go: beside the output, if that is for a program.
func (d *command) words() io.Writer {
	if d.output != "" {
		return d.Err
	}
	return d.Out
}

func (d *command) confirm(ctx context.Context) error {
	return cli.Question{Text: "Start the drill?", Yes: d.yes}.Ask(ctx, d.App)
}

// print writes the result if a program has asked for it.
func (d *command) print(result any) error {
	if d.output == "" {
		return nil
	}
	return term.Print(d.Out, d.output, result)
}
