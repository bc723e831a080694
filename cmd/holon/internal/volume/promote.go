package volume

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
)

type promoteOptions struct {
	holonv1.VolumePromotionRequest
	yes     bool
	timeout time.Duration
	output  string
}

func promoteCommand(a *client.App) *cobra.Command {
	var o promoteOptions
	c := &cobra.Command{
		Use:   "promote [NAMESPACE/]CLAIM [NODE]",
		Short: "Go on from a copy of a replicated volume whose primary is lost",
		Long: `Make a copy the primary of a replicated volume; without NODE, the newest copy in
reach. The other claims of its pods are promoted on the same node. The command
first says what would be lost, and returns when the volumes are mounted.

Unless the cluster's voters know that the copy has every acknowledged write,
this needs --force. That is always so with two machines. The copy then goes on
as a new volume, and the images on other nodes are set aside, with whatever was
written to them since. If the old primary still runs, stop it first.

While the primary works, use 'holon volume move' instead.`,
		Example: "  holon volume promote shop/data-db-0 --dry-run\n  holon volume promote shop/data-db-0 n2 --force",
		Args:    term.Args(1, 2, "a claim, and perhaps a node"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, claim, err := connectFor(a, args[0])
			if err != nil {
				return err
			}
			if len(args) == 2 {
				o.Node = args[1]
			}
			return promote(cmd.Context(), a, c, claim, o)
		},
	}
	c.Flags().BoolVar(&o.Force, "force", false, "go on from the copy even if it may lack acknowledged writes")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "only say what would be lost")
	c.Flags().DurationVar(&o.timeout, "timeout", 2*time.Minute, "how long to wait until the volumes are mounted; 0: no limit")
	cli.AddYesFlag(c, &o.yes)
	term.AddOutputFlag(c, &o.output, "json", "yaml")
	return c
}

func promote(ctx context.Context, a *client.App, c *client.Client, claim string, o promoteOptions) error {
	plan, err := planPromotion(ctx, a, c, claim, o)
	if err != nil {
		return err
	}
	words := a.Out
	if o.output != "" {
		words = a.Err
	}
	for _, p := range plan {
		describePromotion(words, p)
	}
	if !o.DryRun {
		if err := carryOut(ctx, a, c, plan, o); err != nil {
			return err
		}
	}
	if o.output != "" {
		return term.Print(a.Out, o.output, map[string]any{"items": plan})
	}
	for _, p := range plan {
		switch {
		case o.DryRun && !p.Safe:
			term.Fprintf(a.Out, "%s would become the primary of %s, but only with --force (dry run)\n", p.Node, p.Claim)
		case o.DryRun:
			term.Fprintf(a.Out, "%s would become the primary of %s (dry run)\n", p.Node, p.Claim)
		case o.Force && p.From == p.Node:
			term.Fprintf(a.Out, "%s is the primary of %s; its former copies are set aside, see 'holon volume ls'\n", p.Node, p.Claim)
		case o.Force:
			term.Fprintf(a.Out, "%s is the primary of %s; the image on %s is set aside, see 'holon volume ls'\n", p.Node, p.Claim, p.From)
		default:
			term.Fprintf(a.Out, "%s is the primary of %s\n", p.Node, p.Claim)
		}
	}
	return nil
}

// planPromotion asks what would become of a claim, and of all that have to be on the same node.
func planPromotion(ctx context.Context, a *client.App, c *client.Client, claim string, o promoteOptions) (plan []holonv1.VolumePromotion, err error) {
	ask := holonv1.VolumePromotionRequest{Node: o.Node, DryRun: true}
	for claims, i := []string{claim}, 0; i < len(claims); i++ {
		var p holonv1.VolumePromotion
		switch err := c.Post(ctx, holonv1.PromotionsPath+"/"+claims[i], ask, &p); {
		case err == nil:
			plan, ask.Node = append(plan, p), p.Node
		case i == 0:
			return nil, err
		case o.Force || o.DryRun:
			a.Warn(fmt.Sprintf("its pods will wait for %s, which cannot be promoted on %s: %s", claims[i], ask.Node, client.ErrorText(err)))
		default:
			return nil, fmt.Errorf("its pods also need %s, which cannot be promoted on %s: %s; --force promotes the others anyway",
				claims[i], ask.Node, client.ErrorText(err))
		}
		for _, other := range p.With {
			if !slices.Contains(claims, other) {
				claims = append(claims, other)
			}
		}
	}
	return plan, nil
}

func describePromotion(w io.Writer, p holonv1.VolumePromotion) {
	if p.Safe {
		term.PrintWrapped(w, p.Claim+": ", "the copy on "+p.Node+" has every acknowledged write, so nothing is lost.")
		return
	}
	since := "It is not known when the copy on " + p.Node + " was last written."
	if !p.Written.IsZero() {
		since = fmt.Sprintf("The copy on %s was last written at %s (%v ago).", p.Node, p.Written.Local().Format(time.DateTime), max(time.Since(p.Written), 0).Round(time.Second))
	}
	term.PrintWrapped(w, p.Claim+": ", "writes may be lost: "+p.Why+". "+since+" What was written after that stays where it is, set aside.")
}

func carryOut(ctx context.Context, a *client.App, c *client.Client, plan []holonv1.VolumePromotion, o promoteOptions) error {
	question := cli.Question{
		Text: "Go on from the copy on " + plan[0].Node + ", and set the other images aside?", Yes: o.yes || !o.Force, Basis: claimBasis(c, plan[0].Claim),
	}
	if safe := !slices.ContainsFunc(plan, func(p holonv1.VolumePromotion) bool { return !p.Safe }); safe {
		question.Text = "This should work without --force, and then no copy has to be built again. " + question.Text
	} else if !o.Force {
		return fmt.Errorf("nothing was changed; bring %s back, or accept the loss with --force", plan[0].From)
	}
	if err := question.Ask(ctx, a); err != nil {
		return err
	}
	for _, p := range plan {
		if err := c.Post(ctx, holonv1.PromotionsPath+"/"+p.Claim, holonv1.VolumePromotionRequest{Node: p.Node, Force: o.Force}, new(holonv1.VolumePromotion)); err != nil {
			return fmt.Errorf("cannot promote %s: %s", p.Claim, client.ErrorText(err))
		}
	}
	progress := a.StartProgress("waiting for %s", plan[0].Node)
	defer progress.Stop()
	waiting, cancel := client.WithTimeout(ctx, o.timeout)
	defer cancel()
	for why := "the cluster does not answer"; ; {
		if list, err := c.Volumes(waiting); err == nil {
			if why = notPromoted(&list, plan, o.Force); why == "" {
				return nil
			}
			progress.Update("%s", why)
		}
		if err := typed.Pause(waiting, cli.CopyPoll); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			return fmt.Errorf("the promotion has not ended after %v: %s; see 'holon volume ls'", o.timeout, why)
		}
	}
}

// notPromoted says what a promotion waits for; empty once its volumes can be written on their new node.
func notPromoted(list *holonv1.VolumeList, plan []holonv1.VolumePromotion, forced bool) string {
	for _, p := range plan {
		switch r := list.ReplicatedOf(p.Claim); {
		case r == nil:
			return p.Claim + " has no replicated volume any more"
		case r.Health == string(core.VolumeWaiting) || r.Health == string(core.VolumeNeedsPromotion):
			return p.Claim + ": " + r.Why
		case r.Images[0].Node != p.Node || r.Images[0].State != string(state.ReplicaPrimary) || forced && r.Volume == p.Volume:
			return "the primary of " + p.Claim + " is " + r.Images[0].Node
		}
	}
	return ""
}
