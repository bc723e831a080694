// Package workloads has the verbs that change part of an object or wait for it: scale, label,
// annotate, patch, set, rollout, restart and wait.
package workloads

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/internal/rollout"
)

func NewRolloutCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("rollout", "Manage the rollout of a workload", "",
		"  holon rollout status deploy/web\n  holon rollout undo deploy/web",
		rolloutStatusCommand(a), rolloutRestartCommand(a), rolloutHistoryCommand(a), rolloutUndoCommand(a),
		rolloutPausing(a, true), rolloutPausing(a, false))
}

// rolledOut finds the named workloads, all of them of kinds that have a rollout.
func rolledOut(ctx context.Context, a *client.App, args []string) (*client.Client, []client.Item, error) {
	c, err := a.Connect()
	if err != nil {
		return nil, nil, err
	}
	var s cli.Selection
	found, missing, err := s.Pick(ctx, c, args)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range found {
		if !rollout.Has(p.Kind) {
			return nil, nil, term.Usagef("%s have no rollouts; only deployments, statefulsets and daemonsets do", p.Plural)
		}
	}
	return c, found, cli.ReportMissing(a, missing)
}

func eachRolledOut(ctx context.Context, a *client.App, args []string, do func(*client.Client, client.Item) error) error {
	c, found, absent := rolledOut(ctx, a, args)
	if c == nil {
		return absent
	}
	for _, p := range found {
		if err := do(c, p); err != nil {
			return err
		}
	}
	return absent
}

func rolloutStatusCommand(a *client.App) *cobra.Command {
	var (
		watch   bool
		timeout time.Duration
	)
	c := &cobra.Command{
		Use:               "status KIND/NAME",
		Example:           `  holon rollout status deploy/web`,
		Short:             "Wait until a rollout is complete",
		Args:              client.OneTargetArg,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			return rolloutStatus(cmd.Context(), a, args, watch, timeout)
		},
	}
	c.Flags().BoolVarP(&watch, "watch", "w", true, "wait until the rollout is done; false: only print its current state")
	c.Flags().DurationVar(&timeout, "timeout", 0, "how long to wait; 0: no limit")
	return c
}

func rolloutStatus(ctx context.Context, a *client.App, args []string, watch bool, timeout time.Duration) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	r, name, err := c.FindOne(ctx, args)
	if err != nil {
		return err
	}
	if !rollout.Has(r.Kind) {
		return term.Usagef("%s have no rollouts; only deployments, statefulsets and daemonsets do", r.Plural)
	}
	waiting, cancel := client.WithTimeout(ctx, timeout)
	defer cancel()
	var teller sync.WaitGroup
	teller.Go(func() { cli.TellReasons(waiting, a, c, r, name) })
	said, complete := "", false
	err = cli.WaitObject(waiting, c, r, c.NamespaceOf(r), name, func(event string, o *cli.Object) (bool, error) {
		if o == nil || event == "DELETED" {
			return false, fmt.Errorf("%s %q not found", r.GroupResource(), name)
		}
		text, done, err := rollout.Progress(o.Object)
		if err != nil {
			return false, err
		}
		if text != said {
			said = text
			term.Fprintf(a.Out, "%v\n", text)
		}
		complete = done
		return done || !watch, nil
	})
	err = client.TimeoutCause(waiting, err)
	cancel()
	teller.Wait()
	switch {
	case complete || errors.Is(err, client.ErrUnreachable):
		return err
	case err != nil:
		return cli.WithReasons(ctx, c, r, name, err)
	}
	for _, reason := range cli.AskReasons(ctx, c, r, name) {
		term.Fprintf(a.Err, "  %s\n", reason)
	}
	return nil
}

func rolloutRestartCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:               "restart KIND/NAME",
		Example:           `  holon rollout restart deploy/web`,
		Short:             "Replace all pods, a few at a time",
		Args:              client.TargetArgs,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			// Only has to differ from the last one: no clock decides anything by it.
			stamp := map[string]any{"kubectl.kubernetes.io/restartedAt": time.Now().Format(time.RFC3339Nano)}
			patch := map[string]any{"spec": map[string]any{"template": map[string]any{"metadata": map[string]any{"annotations": stamp}}}}
			return eachRolledOut(cmd.Context(), a, args, func(c *client.Client, p client.Item) error {
				return cli.PatchOne(cmd.Context(), a, c, p, types.MergePatchType, patch, output, "restarted")
			})
		},
	}
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	return c
}

// NewRestartCommand is 'rollout restart' where users of Docker look for it. They give a bare name.
func NewRestartCommand(a *client.App) *cobra.Command {
	c := rolloutRestartCommand(a)
	c.Use, c.Example = "restart NAME | KIND/NAME...", "  holon restart web\n  holon restart statefulset/db"
	c.Short = "Replace all pods of a workload, a few at a time"
	restart := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if len(args) == 1 && !strings.Contains(args[0], "/") {
			if args[0], err = workloadCalled(cmd.Context(), a, args[0]); err != nil {
				return err
			}
		}
		return restart(cmd, args)
	}
	return c
}

// workloadCalled finds KIND/NAME for a name.
func workloadCalled(ctx context.Context, a *client.App, name string) (string, error) {
	c, err := a.Connect()
	if err != nil {
		return "", err
	}
	found, _, err := new(cli.Selection).Pick(ctx, c, []string{"deployment/" + name, "statefulset/" + name, "daemonset/" + name})
	switch {
	case err != nil:
		return "", err
	case len(found) == 0:
		return "", fmt.Errorf("namespace %s has no deployment, statefulset or daemonset %q; see 'holon get all'", c.Namespace, name)
	case len(found) > 1:
		return "", term.Usagef("specify %s or %s", found[0].Name(name), found[1].Name(name))
	}
	return found[0].Name(name), nil
}
