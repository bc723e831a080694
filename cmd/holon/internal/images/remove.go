package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/image"
)

func imageRemoveCommand(a *client.App) *cobra.Command {
	var ask holonv1.ImageRemoval
	c := &cobra.Command{
		Use:   "rm NAME|ID...",
		Short: "Remove images from the nodes",
		Long: `Remove images from all reachable nodes, or from one node. If an image has other
names, only the given name is removed.

Nothing is removed if a container uses the image, a workload names it, it may be
the host's own, or it is the last copy and no registry can be shown to have it.
--force overrules all of these, but stops no container: an image that is in use
only loses its names.`,
		Example: `  holon image rm nginx:1.25
  holon image rm 1b1b1b1b1b1b --node n2
  holon image rm localhost/shop:1 --force`,
		Args: term.Args(1, 1000, "the name or ID of an image"),
		ValidArgsFunction: func(cmd *cobra.Command, _ []string, word string) ([]string, cobra.ShellCompDirective) {
			names, _ := completeImages(a)(cmd, nil, word)
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var failures []error
			for _, ask.Name = range args {
				failures = append(failures, removeImage(cmd.Context(), a, c, ask))
			}
			return errors.Join(failures...)
		},
	}
	c.Flags().StringVar(&ask.Node, "node", "", "only from this node")
	c.Flags().BoolVar(&ask.Force, "force", false, "also what is in use, the host's own, or the last copy")
	_ = c.RegisterFlagCompletionFunc("node", a.CompleteNodes)
	return c
}

func removeImage(ctx context.Context, a *client.App, c *client.Client, ask holonv1.ImageRemoval) error {
	wait := a.StartProgress("removing %s", ask.Name)
	query := url.Values{"name": {ask.Name}, "node": {ask.Node}, "force": {fmt.Sprint(ask.Force)}}
	data, err := c.Do(ctx, client.Request{Method: http.MethodDelete, Path: holonv1.ImageCopiesPath, Query: query})
	wait.Stop()
	var done holonv1.ImageRemoved
	if err == nil {
		err = c.Decode(data, &done)
	}
	if apierrors.IsConflict(err) {
		return fmt.Errorf("%v. To remove it anyway, add --force", err)
	} else if err != nil {
		return err
	}
	type outcome struct{ names, id, stays string }
	var outcomes []outcome
	var failures []string
	nodes := map[outcome][]string{}
	for _, item := range done.Items {
		if item.Error != "" {
			failures = append(failures, item.Node+": "+item.Error)
			continue
		}
		o := outcome{cmp.Or(strings.Join(item.Names, ", "), "<none>"), image.Short(item.ID), item.Stays}
		if nodes[o] == nil {
			outcomes = append(outcomes, o)
		}
		nodes[o] = append(nodes[o], item.Node)
	}
	for _, o := range outcomes {
		if on := strings.Join(nodes[o], ","); o.stays == "" {
			term.Fprintf(a.Out, "image %s (%s) removed from %s\n", o.names, o.id, on)
		} else {
			term.Fprintf(a.Out, "name %s removed on %s; image %s stays because %s\n", o.names, on, o.id, o.stays)
		}
	}
	if len(done.Silent) > 0 {
		a.Warn("no answer from " + strings.Join(done.Silent, ", ") + "; if the image is there, it stays until you run this again")
	}
	if len(failures) > 0 {
		return fmt.Errorf("image %s was not removed from %s", ask.Name, strings.Join(failures, "; "))
	}
	return nil
}
