package nodes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api"
	"holon/node/core"
)

// moveChoice is the flag --move-volumes. If it is not given, a user at a terminal is asked.
type moveChoice struct {
	yes bool
	cmd *cobra.Command
}

func (m *moveChoice) addFlag(c *cobra.Command) {
	m.cmd = c
	c.Flags().BoolVar(&m.yes, "move-volumes", false, "move the data of claims to other nodes too; without the flag, a terminal is asked")
}

// claims are those that are to move off a member; empty: off the node that is asked.
func (m *moveChoice) claims(ctx context.Context, a *client.App, c *client.Client, member string, mayAsk bool) ([]api.VolumeInfo, error) {
	mayAsk = mayAsk && !m.cmd.Flags().Changed("move-volumes") && term.IsTerminal(a.In) && term.IsTerminal(a.Out)
	if !m.yes && !mayAsk {
		return nil, nil
	}
	node, list, err := dataOn(ctx, c, member)
	volumes := inState(&list, node, core.VolumeBound, core.VolumeAway)
	if m.yes {
		return volumes, err
	}
	// Only what would work is offered. If the list has failed, the command goes on as it does for scripts.
	volumes = slices.DeleteFunc(volumes, func(v api.VolumeInfo) bool {
		_, err := moveVolume(ctx, a, c, claimOf(v), api.VolumeMoveRequest{DryRun: true})
		return err != nil
	})
	question := fmt.Sprintf("%s has the data of %s. Move it to other nodes? Its pods stop for a moment. [y/N] ", node, claimsText(volumes))
	if len(volumes) == 0 || term.Confirm(ctx, a.In, a.Err, question) != nil {
		return nil, ctx.Err()
	}
	return volumes, nil
}

// moveAll moves volumes one after the other, so that the pods of a set are not down together. It goes on after a failure.
func moveAll(ctx context.Context, a *client.App, c *client.Client, volumes []api.VolumeInfo, moved func(api.VolumeMove)) error {
	var done []string
	var failed []error
	for _, v := range volumes {
		if slices.Contains(done, claimOf(v)) || ctx.Err() != nil {
			continue
		}
		move, err := moveVolume(ctx, a, c, claimOf(v), api.VolumeMoveRequest{})
		if done = append(done, move.Claims...); err != nil {
			failed = append(failed, fmt.Errorf("cannot move %s: %s", claimOf(v), client.ErrorText(err)))
			continue
		}
		moved(move)
	}
	return errors.Join(append(failed, ctx.Err())...)
}
