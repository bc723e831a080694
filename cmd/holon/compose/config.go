package compose

import (
	"context"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
)

func (c *commands) configCommand() *cobra.Command {
	var node, output string
	var quiet bool
	cmd := &cobra.Command{
		Use:   "config [SERVICE...]",
		Short: "Print the manifests that the file becomes",
		Long: `Print the manifests that 'holon compose up' would apply, secrets included. This
works without a cluster, too.`,
		Example: `  holon compose config > manifests.yaml
  holon compose config -q   # only report what cannot be honoured`,
		RunE: func(cmd *cobra.Command, services []string) error {
			plan, err := c.config(cmd.Context(), services, node)
			switch {
			case err != nil || quiet:
				return err
			case output == "json":
				return term.PrintObjects(c.Out, output, plan.Objects(), false)
			}
			for _, o := range plan.Objects() {
				term.Fprintf(c.Out, "---\n")
				if err := term.Print(c.Out, "yaml", o.Object); err != nil {
					return err
				}
			}
			return nil
		},
	}
	c.addNodeFlag(cmd, &node)
	cmd.Flags().BoolVarP(&quiet, "quiet", "q", false, "check the file and print no manifests")
	term.AddOutputFlag(cmd, &output, "yaml", "json")
	return cmd
}

func (c *commands) config(ctx context.Context, services []string, node string) (*convert.Plan, error) {
	p, err := c.load(ctx, services, true)
	if err != nil {
		return nil, err
	}
	if k, err := c.connect(p.Name); err == nil {
		sight, err := c.look(ctx, k, p, node)
		if err == nil {
			sight.Images, err = sight.images.find(ctx, p, sight.Built, pullNothing)
		}
		if err == nil {
			sight.Cluster.Nodes = nil // what would keep it from starting is for up to say
			return c.plan(p, sight.Options, c.Warn)
		}
		c.Warn("converting without the cluster: " + client.ErrorText(err))
	}
	return c.plan(p, convert.Options{
		Node: convert.Node{Name: node}, Defaults: defaults.New(defaults.Project), Cluster: convert.Cluster{PodRanges: []string{state.PodRange.String()}},
	}, c.Warn)
}
