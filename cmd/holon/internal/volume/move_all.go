package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/core"
)

const moveFlag = "move-volumes"

// MoveChoice is the flag --move-volumes. If it is not given, a user at a terminal is asked.
type MoveChoice struct {
	Yes bool // the flag is true
	cmd *cobra.Command
}

// AddFlag gives a verb the flag.
func (m *MoveChoice) AddFlag(c *cobra.Command) {
	m.cmd = c
	c.Flags().BoolVar(&m.Yes, moveFlag, false, "move the data of claims to other nodes too; without the flag, a terminal is asked")
}

// Claims are those that are to move off a member; empty: off the node that is asked.
func (m *MoveChoice) Claims(ctx context.Context, a *client.App, c *client.Client, member string, mayAsk bool) ([]holonv1.VolumeInfo, error) {
	if !m.Yes && !m.asks(a, mayAsk) {
		return nil, nil
	}
	node, list, err := dataOn(ctx, c, member)
	if err != nil && m.Yes { // otherwise the command goes on as it does for scripts
		return nil, err
	}
	return m.choose(ctx, a, c, node, InState(&list, node, core.VolumeBound, core.VolumeAway), mayAsk)
}

func (m *MoveChoice) asks(a *client.App, mayAsk bool) bool {
	return mayAsk && !m.cmd.Flags().Changed(moveFlag) && term.IsTerminal(a.In) && term.IsTerminal(a.Out)
}

// choose returns the volumes to move: all with --move-volumes, else those that can move if the user says yes at a terminal.
func (m *MoveChoice) choose(ctx context.Context, a *client.App, c *client.Client, node string, volumes []holonv1.VolumeInfo, mayAsk bool) ([]holonv1.VolumeInfo, error) {
	if m.Yes {
		return volumes, nil
	} else if !m.asks(a, mayAsk) {
		return nil, nil
	}
	// Only what would work is offered.
	volumes = slices.DeleteFunc(volumes, func(v holonv1.VolumeInfo) bool {
		_, err := moveVolume(ctx, a, c, claimOf(v), holonv1.VolumeMoveRequest{DryRun: true})
		return err != nil
	})
	question := fmt.Sprintf("%s has the data of %s. Move it to other nodes? Its pods stop for a moment.", node, ClaimsText(volumes))
	if len(volumes) == 0 || (cli.Question{Text: question}).Ask(ctx, a) != nil {
		return nil, ctx.Err()
	}
	return volumes, nil
}

// MoveAll moves volumes one after the other, so that the pods of a set are not down together. It goes on after a failure.
func MoveAll(ctx context.Context, a *client.App, c *client.Client, volumes []holonv1.VolumeInfo, moved func(holonv1.VolumeMove)) error {
	var done []string
	var failed []error
	for _, v := range volumes {
		if slices.Contains(done, claimOf(v)) || ctx.Err() != nil {
			continue
		}
		move, err := moveVolume(ctx, a, c, claimOf(v), holonv1.VolumeMoveRequest{})
		if done = append(done, move.Claims...); err != nil {
			failed = append(failed, fmt.Errorf("cannot move %s: %s", claimOf(v), client.ErrorText(err)))
			continue
		}
		moved(move)
	}
	return errors.Join(append(failed, ctx.Err())...)
}
