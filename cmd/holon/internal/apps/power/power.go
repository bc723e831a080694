// Package power is `holon apps stop` and `holon apps start`. A stopped application keeps its objects and its data, and has no pods.
package power

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/operation"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/internal/intent"
	"holon/internal/power"
	"holon/node/api/holonv1"
)

const waitMax = 15 * time.Minute // as for a Compose project

// A direction is one of the two commands.
type direction struct {
	verb      intent.Verb
	done      string
	ofProject func(ctx context.Context, a *client.App, project string) error
	change    func(*unstructured.Unstructured) (power.Change, error)
	arrived   func(context.Context, *client.Client, *unstructured.Unstructured) (bool, error)
}

// NewStopCommand makes `holon apps stop`.
func NewStopCommand(a *client.App) *cobra.Command {
	stop := func(o *unstructured.Unstructured) (power.Change, error) { return power.Stop(o, power.ByPerson), nil }
	return direction{intent.Stop, "stopped", compose.Stop, stop, hasNoPods}.command(a, "Stop an application, and keep its data",
		`Stop all pods of an application, and wait until they are gone. Its objects and
volumes stay, and 'holon apps start' brings it back with the replicas it had.

For a Compose project this is 'holon compose stop'. Otherwise CronJobs and Jobs
are suspended, DaemonSets leave their nodes, and autoscalers rest. A pod that
belongs to no workload goes on running.`)
}

// NewStartCommand makes `holon apps start`.
func NewStartCommand(a *client.App) *cobra.Command {
	return direction{intent.Start, "started", compose.Start, power.Start, hasItsPods}.command(a, "Start an application that was stopped",
		"Start what 'holon apps stop' has stopped, and wait for its pods.")
}

func (d direction) command(a *client.App, short, long string) *cobra.Command {
	return &cobra.Command{
		Use: string(d.verb) + " APP", Short: short, Long: long, Example: "  holon apps " + string(d.verb) + " shop",
		Args:              term.Args(1, 1, "an application, as 'holon apps' lists it"),
		ValidArgsFunction: apps.Complete(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			app, err := apps.Find(cmd.Context(), c, args[0], false)
			if err != nil {
				return err
			}
			c.Namespace = app.Namespace
			if app.Kind != holonv1.ComposeProject {
				return d.run(cmd.Context(), a, c, &app)
			}
			inNamespace := *a
			inNamespace.Namespace = app.Namespace
			return d.ofProject(cmd.Context(), &inNamespace, app.Name)
		},
	}
}

func (d direction) run(ctx context.Context, a *client.App, c *client.Client, app *holonv1.App) error {
	var changed operation.Workloads
	err := operation.Run(ctx, a, c, app.Name, d.verb, func(ctx context.Context, turn *operation.Operation) error {
		workloads, err := turn.Read(ctx, app.Workloads)
		if err != nil {
			return err
		}
		ctx, cancel := operation.Regardless(ctx)
		defer cancel()
		return turn.Intending(ctx, intent.Intent{Verb: d.verb}, func() (err error) {
			changed, err = turn.Change(ctx, workloads, d.change)
			return err
		})
	})
	if err != nil {
		return err
	}
	if len(changed) == 0 {
		term.Fprintf(a.Out, "%s has nothing to %s\n", app.Name, d.verb)
	}
	return d.await(ctx, a, c, changed)
}

func (d direction) await(ctx context.Context, a *client.App, c *client.Client, workloads operation.Workloads) error {
	ctx, cancel := client.WithTimeout(ctx, waitMax)
	defer cancel()
	for _, o := range workloads {
		name := operation.NameOf(o)
		progress := a.StartProgress("waiting for %s", name)
		err := typed.Await(ctx, func() (bool, error) { return d.arrived(ctx, c, o) })
		progress.Stop()
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return fmt.Errorf("%s has not %s after %v; see 'holon why -n %s %[1]s'", name, d.done, waitMax, c.Namespace)
		} else if err != nil {
			return err
		}
		term.Fprintf(a.Out, "%s %s\n", name, d.done)
	}
	return nil
}

func hasItsPods(ctx context.Context, c *client.Client, workload *unstructured.Unstructured) (bool, error) {
	kind := workload.GetKind()
	now, err := typed.Object(ctx, c, client.MustResource(kind).Path(c.Namespace, workload.GetName()))
	switch o := (cli.Object{Unstructured: now}); {
	case err != nil:
		return false, err
	case kind == "CronJob" || kind == "Job":
		return true, nil
	case o.GetGeneration() > o.Number("status", "observedGeneration"):
		return false, nil
	case kind == "DaemonSet":
		return o.Number("status", "numberReady") >= o.Number("status", "desiredNumberScheduled"), nil
	default:
		return o.Number("status", "readyReplicas") >= power.Replicas(now), nil
	}
}

func hasNoPods(ctx context.Context, c *client.Client, workload *unstructured.Unstructured) (bool, error) {
	pods, err := operation.PodsLeft(ctx, c, workload)
	return len(pods) == 0, err
}
