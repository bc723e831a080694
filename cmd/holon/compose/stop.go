package compose

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
)

// stoppedAnnotation keeps, on a stopped Deployment, how many replicas it had.
const stoppedAnnotation = "compose.holon.dev/stopped"

func (c *commands) stopCommand() *cobra.Command {
	return c.switchCommand("stop", "Stop the services; 'start' or 'up' starts them again", c.stop)
}

func (c *commands) startCommand() *cobra.Command {
	return c.switchCommand("start", "Start stopped services", c.start)
}

func (c *commands) restartCommand() *cobra.Command {
	return c.switchCommand("restart", "Give the services new containers", c.restart)
}

func (c *commands) switchCommand(verb, short string, do func(context.Context, *cluster, convert.Live) error) *cobra.Command {
	return &cobra.Command{
		Use: verb + " [SERVICE...]", Short: short, Example: "  holon compose " + verb + " web",
		RunE: func(cmd *cobra.Command, services []string) error {
			k, err := c.openWith(cmd.Context(), services)
			if err != nil {
				return err
			}
			workloads, err := k.list(cmd.Context(), workloadKinds)
			if err != nil {
				return err
			} else if len(workloads) == 0 {
				return fmt.Errorf("project %s has no services in namespace %s; 'holon compose up' creates them", k.project, k.Namespace)
			}
			return do(cmd.Context(), k, slices.DeleteFunc(workloads, func(o *unstructured.Unstructured) bool {
				if len(services) == 0 {
					return convert.HasEnded(o) // a migration runs again only if it is named
				}
				return !slices.ContainsFunc(services, func(name string) bool { return slices.Contains(convert.Live{o}.Services(), convert.LabelValue(name)) })
			}))
		},
	}
}

// stoppable fails for a workload that cannot be stopped, or whose container has data that would go with it.
func stoppable(o *unstructured.Unstructured) error {
	switch loose, known := convert.Loose(o); {
	case o.GetKind() == "DaemonSet":
		return fmt.Errorf("%s is global, and runs as long as it exists; use 'holon compose down %[1]s', or 'up --force-recreate %[1]s'", serviceOf(o))
	case !known:
		return fmt.Errorf("%s was started by an earlier version, which did not note where it keeps data; run 'holon compose up' first", serviceOf(o))
	case len(loose) > 0 && replicasOf(o) == 1 && o.GetKind() == "Deployment":
		return fmt.Errorf("%s would lose what it has in %s; 'holon compose up' says how to save that", serviceOf(o), strings.Join(loose, ", "))
	}
	return nil
}

func replicasOf(o *unstructured.Unstructured) int64 {
	replicas, _, _ := unstructured.NestedInt64(o.Object, "spec", "replicas")
	return replicas
}

func (c *commands) stop(ctx context.Context, k *cluster, workloads convert.Live) error {
	for _, o := range workloads {
		if err := stoppable(o); err != nil {
			return err
		}
	}
	for _, o := range workloads {
		change := map[string]any{"spec": map[string]any{"suspend": true}}
		if o.GetKind() == "Deployment" {
			had := map[string]any{"annotations": map[string]string{stoppedAnnotation: fmt.Sprint(replicasOf(o))}}
			change = map[string]any{"metadata": had, "spec": map[string]any{"replicas": 0}}
		}
		if o.GetKind() == "Deployment" && replicasOf(o) == 0 || convert.HasEnded(o) {
			continue
		}
		if err := k.patch(ctx, itemOf(o).Path(), change); err != nil {
			return err
		}
		term.Fprintf(c.Out, "%s stopped\n", serviceOf(o))
	}
	return c.awaitGone(ctx, k, servicesOf(slices.DeleteFunc(slices.Clone(workloads), convert.HasEnded)))
}

func (c *commands) start(ctx context.Context, k *cluster, workloads convert.Live) error {
	var started []string
	for _, o := range workloads {
		var err error
		suspended, _, _ := unstructured.NestedBool(o.Object, "spec", "suspend")
		switch replicas, unmarked := strconv.Atoi(o.GetAnnotations()[stoppedAnnotation]); {
		case convert.HasEnded(o): // a Job runs only once, so a new one takes its place
			if err = c.remove(ctx, k, convert.Live{o}); err == nil {
				err = c.verbs.Apply(ctx, k.Client, itemOf(lastApplied(o)))
			}
		case suspended:
			err = k.patch(ctx, itemOf(o).Path(), map[string]any{"spec": map[string]any{"suspend": nil}})
		case unmarked == nil && replicasOf(o) == 0:
			forget := map[string]any{"annotations": map[string]any{stoppedAnnotation: nil}}
			err = k.patch(ctx, itemOf(o).Path(), map[string]any{"metadata": forget, "spec": map[string]any{"replicas": replicas}})
		default:
			continue
		}
		if started = append(started, serviceOf(o)); err != nil {
			return err
		}
	}
	return c.awaitStarted(ctx, k, started)
}

// awaitStarted waits as up does, for services that have been told to run.
func (c *commands) awaitStarted(ctx context.Context, k *cluster, services []string) error {
	workloads, err := k.list(ctx, workloadKinds)
	if err != nil {
		return err
	}
	s := c.newStarter(k, &convert.Plan{}, nil)
	s.applied = workloads.Of(services...)
	for _, o := range s.applied {
		s.plan.Services = append(s.plan.Services, convert.Service{Name: serviceOf(o), Workload: o})
	}
	if err := s.run(ctx, &upOptions{timeout: defaultWait}); err != nil {
		return err
	}
	for _, service := range services {
		term.Fprintf(c.Out, "%s started\n", service)
	}
	return nil
}

// restart stops before it starts, so that two databases never share a directory.
func (c *commands) restart(ctx context.Context, k *cluster, workloads convert.Live) error {
	if c.editedCopies(ctx) { // under Docker the container would see the edit now
		_, err := c.up(ctx, &upOptions{recreate: true, noDeps: true, timeout: defaultWait}, c.written(ctx, workloads))
		return err
	}
	if err := c.stop(ctx, k, workloads); err != nil && ctx.Err() == nil {
		return err
	}
	starting, cancel := client.WithTimeout(context.WithoutCancel(ctx), undoWait) // Ctrl-C must not leave them stopped
	defer cancel()
	now, err := k.list(starting, workloadKinds)
	if err != nil {
		return err
	}
	return cmp.Or(c.start(starting, k, now.Of(servicesOf(workloads)...)), ctx.Err())
}

// editedCopies reports whether a file of which containers have a copy has changed here since the last up, while the Compose files have not.
func (c *commands) editedCopies(ctx context.Context) (edited bool) {
	if _, err := c.skim(ctx); err != nil || c.shelf.Project == nil || c.shelf.scratch != "" {
		return false
	}
	s, settings := c.shelf, false
	for name, f := range s.Files {
		if now, err := os.ReadFile(convert.OnNode(name, s.there, s.here)); err == nil && !bytes.Equal(now, f.Data) {
			edited, settings = edited || f.Mounted, settings || !f.Mounted
		}
	}
	if edited && settings {
		c.Warn("the containers keep the old copies of the files that you have edited; 'holon compose up' brings those in, with your other changes")
	}
	return edited && !settings
}

// written lists the services of some workloads as the file names them.
func (c *commands) written(ctx context.Context, workloads convert.Live) (names []string) {
	if p, err := c.skim(ctx); err == nil {
		for name := range p.AllServices() {
			if len(workloads.Of(name)) > 0 {
				names = append(names, name)
			}
		}
	}
	return names
}
