package compose

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
)

func (c *commands) pullCommand() *cobra.Command {
	var ignore, dependencies, quiet bool
	cmd := &cobra.Command{
		Use:   "pull [SERVICE...]",
		Short: "Pull the services' images",
		Long: `Pull the images from their registries, and give them to the nodes that have older
ones. The next 'holon compose up' replaces the containers whose image is new.`,
		Example: `  holon compose pull && holon compose up`,
		RunE: func(cmd *cobra.Command, services []string) error {
			p, err := c.load(cmd.Context(), services, dependencies)
			if err != nil {
				return err
			}
			return c.pull(cmd.Context(), p, ignore, quiet)
		},
	}
	cmd.Flags().BoolVar(&ignore, "ignore-pull-failures", false, "succeed even if an image cannot be pulled")
	cmd.Flags().BoolVar(&dependencies, "include-deps", false, "also pull for the services that these depend on")
	cmd.Flags().BoolVarP(&quiet, "quiet", "q", false, "do not list the images")
	return cmd
}

func (c *commands) pull(ctx context.Context, p *project, ignoreFailures, quiet bool) (failed error) {
	k, err := c.connect(p.Name)
	if err != nil {
		return err
	}
	sight, err := c.look(ctx, k, p, "")
	if err != nil {
		return err
	}
	p.leftOut = convert.Project(p.Project, c.options(p, &sight.Options, func(string) {})).LeftOut
	users := usersOfImages(p, sight.Built, nil)
	for _, name := range slices.Sorted(maps.Keys(users)) {
		outcome := "skipped: it is built, loaded or never pulled"
		if policyOf(p, name, users[name], "") != pullNever {
			image, err := sight.images.findOne(ctx, p, name, users[name], pullAlways)
			if err == nil {
				_, err = sight.images.spread(ctx, map[string]convert.Image{name: image})
			}
			if outcome = "pulled"; err != nil && ignoreFailures {
				c.Warn(client.ErrorText(err))
				continue
			} else if err != nil {
				c.PrintError(client.ErrorText(err))
				failed = term.ErrPrinted
				continue
			}
		}
		if !quiet {
			term.Fprintf(c.Out, "image %s %s\n", name, outcome)
		}
	}
	return failed
}
