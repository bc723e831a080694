package volume

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

func repairCommand(a *client.App) *cobra.Command {
	var request holonv1.VolumeRepairRequest
	var output string
	c := &cobra.Command{
		Use:   "repair [NAMESPACE/]CLAIM",
		Short: "Repair the file system of a replicated volume, and keep what was there",
		Long: `Stop the pods of a claim, copy the image of its replicated volume, and let e2fsck
repair that copy. The pods then start on it, and its copies on other nodes are
built anew. The primary's disk needs room for the second image.

A repair may lose files. Those that have only lost their names are put into the
directory lost+found of the volume. The old images are set aside unchanged, until
you remove them or go back to one with 'holon volume undelete --from'.

If nothing is wrong, if anything fails, or if you press Ctrl-C, the claim keeps
its volume, which is mounted again.`,
		Example: "  holon volume repair shop/data-db-0\n  holon volume repair data-db-0 --dry-run",
		Args:    term.Args(1, 1, "a claim"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, claim, err := connectFor(a, args[0])
			if err != nil {
				return err
			}
			var done holonv1.VolumeConversion
			if err = c.Post(cmd.Context(), holonv1.RepairsPath+"/"+claim, request, &done); err == nil && !request.DryRun {
				done, err = followConversion(cmd.Context(), a, c, done)
			}
			switch {
			case err != nil:
				return err
			case output != "":
				return term.Print(a.Out, output, done)
			case request.DryRun:
				term.Fprintf(a.Out, "%s has room to repair %s (dry run)\n", done.Node, claim)
			default:
				sayRepaired(cmd.Context(), a, c, done)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&request.DryRun, "dry-run", false, "only check that a repair can begin")
	term.AddOutputFlag(c, &output, "json", "yaml")
	return c
}

func sayRepaired(ctx context.Context, a *client.App, c *client.Client, done holonv1.VolumeConversion) {
	if done.Volume == "" || done.Repair == nil {
		term.Fprintf(a.Out, "e2fsck has found nothing wrong with %s; it is mounted again, and its pods start\n", done.Claim)
		return
	}
	term.Fprintf(a.Err, "%s\n\n", strings.TrimSpace(done.Repair.Log))
	term.Fprintf(a.Out, "%s is repaired, and its pods start again; let them check their data\n", done.Claim)
	if lost := done.Repair.LostBytes; lost > 0 {
		term.Fprintf(a.Out, "%s of the image could not be read, and are zeros now\n", term.FormatBytes(lost))
	}
	if done.Repair.Orphans != "" {
		term.Fprintf(a.Out, "files that have lost their names are in its directory %s\n", done.Repair.Orphans)
	}
	term.Fprintf(a.Out, "the volume as it was is kept; to go back to it:\n  holon volume undelete %s --from %s/%s\n", done.Claim, done.Node, done.From)
	term.Fprintf(a.Out, "to remove it, which frees the room for new copies:\n  holon volume rm %s\n", strings.Join(formerImages(ctx, c, done), " "))
}
