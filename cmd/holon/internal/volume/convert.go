package volume

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

func convertCommand(a *client.App) *cobra.Command {
	var request holonv1.VolumeConversionRequest
	var size, output string
	c := &cobra.Command{
		Use:   "convert [NAMESPACE/]CLAIM replicated|local",
		Short: "Give a claim a replicated volume, or a local one, with the same files",
		Long: `Copy the files of a claim into a new volume of the other class, on the same
node. They are copied while the pods run. Then the pods stop, the new volume is
completed, and they start on it. Its copies on other nodes are built after that.

The claim's request of storage is the size of a replicated volume, and so a
limit. --size raises the request first.

If anything fails, or you press Ctrl-C, the claim keeps its class and its data.
Otherwise the old volume stays as an unused one, until you remove it.`,
		Example: "  holon volume convert shop/data replicated --size 10Gi\n  holon volume convert data-db-0 local --dry-run",
		Args:    term.Args(2, 2, "a claim, and replicated or local"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if request.Class = args[1]; request.Class != valid.ReplicatedClass && request.Class != valid.LocalClass {
				return term.Usagef("%q is not replicated or local", args[1])
			}
			if _, err := resource.ParseQuantity(size); size != "" && err != nil {
				return term.Usagef("--size %q is not a size such as 10Gi", size)
			}
			if size != "" && request.DryRun {
				return term.Usagef("--size changes the claim, so it does not go with --dry-run")
			}
			c, claim, err := connectFor(a, args[0])
			if err != nil {
				return err
			}
			if size != "" {
				if err := growClaim(cmd.Context(), c, claim, size); err != nil {
					return err
				}
			}
			done, err := convertVolume(cmd.Context(), a, c, claim, request)
			switch {
			case err != nil:
				return err
			case output != "":
				return term.Print(a.Out, output, done)
			case request.DryRun:
				term.Fprintf(a.Out, "%s (%s) can get a %s volume on %s (dry run)\n", claim, term.FormatBytes(done.TotalBytes), done.Class, done.Node)
			default:
				sayConverted(cmd.Context(), a, c, done)
			}
			return nil
		},
	}
	c.Flags().StringVar(&size, "size", "", "raise the claim's request of storage to this first, such as 10Gi")
	c.Flags().BoolVar(&request.DryRun, "dry-run", false, "only check that it can be converted")
	term.AddOutputFlag(c, &output, "json", "yaml")
	return c
}

func growClaim(ctx context.Context, c *client.Client, claim, size string) error {
	namespace, name, _ := strings.Cut(claim, "/")
	return typed.Resize(ctx, c, client.MustResource("persistentvolumeclaims").Path(namespace, name), size)
}

// convertVolume returns when the claim, given as NAMESPACE/NAME, is bound to its new volume.
func convertVolume(ctx context.Context, a *client.App, c *client.Client, claim string, request holonv1.VolumeConversionRequest) (now holonv1.VolumeConversion, err error) {
	if err := c.Post(ctx, holonv1.ConversionsPath+"/"+claim, request, &now); err != nil || request.DryRun {
		return now, err
	}
	return followConversion(ctx, a, c, now)
}

// followConversion returns when a conversion or a repair is over.
func followConversion(ctx context.Context, a *client.App, c *client.Client, now holonv1.VolumeConversion) (holonv1.VolumeConversion, error) {
	claim, what, done := now.Claim, "conversion", "converted"
	if now.Repair != nil {
		what, done = "repair", "repaired"
	}
	ask := func(ctx context.Context, method string) error {
		data, err := c.Do(ctx, client.Request{Method: method, Path: holonv1.ConversionsPath + "/" + claim, Query: url.Values{"node": {now.Node}}})
		if err != nil {
			return err
		}
		return c.Decode(data, &now)
	}
	const unknown = "'holon volume ls' shows which volume the claim has"
	step := func() (cli.CopyStep, bool) { return conversionStep(&now), now.Over() }
	switch err := cli.FollowCopy(ctx, a.Err, step, func() error { return ask(ctx, http.MethodGet) }); {
	case err != nil && ctx.Err() != nil:
		a.Warn(cancelConversion(ctx, &now, ask))
		return now, ctx.Err()
	case apierrors.IsNotFound(err):
		return now, fmt.Errorf("holon on %s was restarted, which has ended the %s; %s", now.Node, what, unknown)
	case err != nil:
		return now, fmt.Errorf("cannot tell how the %s goes on: %w; %s", what, err, unknown)
	case now.Phase == holonv1.ConversionFailed:
		return now, fmt.Errorf("%s was not %s: %s", claim, done, now.Message)
	}
	return now, nil
}

// cancelConversion ends it after the user has interrupted the command, and says where that leaves the claim.
func cancelConversion(ctx context.Context, now *holonv1.VolumeConversion, ask func(context.Context, string) error) string {
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer stop()
	err := ask(ctx, http.MethodDelete)
	for err == nil && !now.Over() && now.Phase != holonv1.ConversionBinding {
		if err = typed.Pause(ctx, cli.CopyPoll); err == nil {
			err = ask(ctx, http.MethodGet)
		}
	}
	switch {
	case err != nil && now.Repair != nil:
		return "the repair may go on: " + client.ErrorText(err)
	case err != nil:
		return "the conversion may go on: " + client.ErrorText(err)
	case now.Phase == holonv1.ConversionFailed:
		return now.Claim + " keeps its class and its data"
	}
	return "too late to cancel: " + now.Claim + " gets its " + now.Class + " volume"
}

func conversionStep(c *holonv1.VolumeConversion) cli.CopyStep {
	step := cli.CopyStep{Phase: c.Phase, Done: c.DoneBytes, Total: c.TotalBytes}
	switch repairing := c.Phase == holonv1.ConversionFinishing && c.Repair != nil; {
	case repairing && c.DoneBytes < c.TotalBytes:
		step.Words = "copying the image"
	case repairing:
		step = cli.CopyStep{Words: "running e2fsck on the copy"}
	case c.Phase == holonv1.ConversionBinding:
		step.Words = "making the new volume"
	}
	return step
}

// formerImages lists the volume that a claim had as NODE/VOLUME, for each node that has it.
func formerImages(ctx context.Context, c *client.Client, done holonv1.VolumeConversion) []string {
	if list, err := c.Volumes(ctx); err == nil && len(imagesOf(&list, done.From)) > 0 {
		return imagesOf(&list, done.From)
	}
	return []string{done.Node + "/" + done.From}
}

func sayConverted(ctx context.Context, a *client.App, c *client.Client, done holonv1.VolumeConversion) {
	old := formerImages(ctx, c, done)
	term.Fprintf(a.Out, "%s has a %s volume on %s now, and its pods start again\n", done.Claim, done.Class, done.Node)
	if done.Class == valid.ReplicatedClass {
		term.Fprintf(a.Out, "its copies are being built; 'holon volume ls' shows when it is healthy\n")
	}
	term.Fprintf(a.Out, "the old volume is kept; to remove it:\n  holon volume rm %s\n", strings.Join(old, " "))
}
