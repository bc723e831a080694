package compose

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
)

func (c *commands) downCommand() *cobra.Command {
	var volumes bool
	cmd := &cobra.Command{
		Use:   "down [SERVICE...]",
		Short: "Stop and delete the services; volumes stay unless -v is given",
		Example: `  holon compose down
  holon compose -p shop down -v   # with its data; needs no file`,
		RunE: func(cmd *cobra.Command, services []string) error {
			if volumes && len(services) > 0 {
				return term.Usagef("-v deletes the volumes of the whole project; to delete one, use 'holon delete pvc'")
			}
			k, err := c.open(cmd.Context())
			if err != nil {
				return err
			}
			return c.down(cmd.Context(), k, services, volumes)
		},
	}
	cmd.Flags().BoolVarP(&volumes, "volumes", "v", false, "also delete the volumes and their data")
	cmd.Flags().Bool("remove-orphans", false, "no effect: all services of the project are deleted")
	return cmd
}

func (c *commands) down(ctx context.Context, k *cluster, services []string, volumes bool) error {
	if err := k.checkServices(ctx, services); err != nil {
		return err
	}
	live, err := k.list(ctx, serviceKinds)
	if err != nil {
		return err
	}
	if len(services) > 0 {
		var chosen convert.Live
		for _, name := range services {
			chosen = append(chosen, live.Labelled(convert.ServiceLabel, name)...)
		}
		return c.remove(ctx, k, chosen)
	}
	if err := c.remove(ctx, k, live); err != nil {
		return err
	}
	claims, err := k.list(ctx, claimKinds)
	switch {
	case err != nil:
		return err
	case len(live)+len(claims) == 0:
		term.Fprintf(c.Err, "Project %s has nothing in namespace %s.\n", k.project, k.Namespace)
	case volumes:
		if p, err := c.skim(ctx); err == nil { // with -p there may be no file
			claims = claims.NotExternal(p.Project)
		}
		return c.remove(ctx, k, claims)
	case len(claims) > 0:
		term.Fprintf(c.Err, "Kept %s; 'holon compose down -v' deletes the data.\n", term.Plural(len(claims), "volume"))
	}
	return nil
}

// remove deletes objects, and waits until the pods of those that are workloads have released their ports and files.
func (c *commands) remove(ctx context.Context, k *cluster, objects convert.Live) error {
	var stopping []string
	for _, o := range objects {
		item := itemOf(o)
		if err := c.verbs.Delete(ctx, k.Client, item); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		if slices.Contains(workloadKinds, item.Plural) {
			stopping = append(stopping, serviceOf(o))
		}
	}
	if len(stopping) == 0 {
		return nil
	}
	ctx, cancel := client.WithTimeout(ctx, defaultWait)
	defer cancel()
	progress := c.StartProgress("waiting for the containers to stop")
	defer progress.Stop()
	return poll(ctx, func() (bool, error) {
		pods, err := k.pods(ctx, stopping...)
		return !slices.ContainsFunc(pods, func(pod corev1.Pod) bool {
			if pod.Status.Reason == nodeUnreachable {
				c.Warn(fmt.Sprintf("%s stops when its node %s is reachable again", serviceOf(&pod), pod.Spec.NodeName))
			}
			return pod.Status.Reason != nodeUnreachable
		}), err
	})
}

const nodeUnreachable = "NodeUnreachable"
