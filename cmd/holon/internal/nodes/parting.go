package nodes

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api"
	"holon/node/core"
)

func addYesFlag(c *cobra.Command, yes *bool) {
	c.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}

// agreedToPart says which claims have their only data on a member that is about to leave for
// good; empty: the node that is asked. At a terminal it asks whether to go on; a script has
// decided that.
func agreedToPart(ctx context.Context, a *client.App, c *client.Client, member string, yes bool) error {
	node, claims, err := dataOn(ctx, c, member)
	words := fmt.Sprintf("%s has the only data of %s; pods that use it will wait until you run 'holon volume abandon'",
		node, claimsText(claims))
	switch {
	case err != nil:
		words = fmt.Sprintf("cannot tell whether %s has the only data of any claim (%s)", cmp.Or(member, "this node"), client.ErrorText(err))
	case len(claims) == 0:
		return nil
	}
	if yes || !term.IsTerminal(a.In) {
		a.Warn(words)
		return nil
	}
	return term.Confirm(ctx, a.In, a.Err, words+". Continue? [y/N] ")
}

// dataOn lists the claims that are bound to a volume of a member, in reach or not. The name
// of one that is given by its peer ID may belong to another by now, and with it the data.
func dataOn(ctx context.Context, c *client.Client, member string) (node string, claims []api.VolumeInfo, err error) {
	var status api.ClusterStatus
	var list api.VolumeList
	if err := c.Get(ctx, client.StatusPath, nil, &status); err != nil {
		return "", nil, err
	}
	if err := c.Get(ctx, volumesPath, nil, &list); err != nil {
		return "", nil, err
	}
	node = cmp.Or(member, status.Node)
	for _, m := range status.Members {
		if m.Peer == member {
			node = m.Name
		}
	}
	for _, v := range list.Items {
		if v.Node == node && (v.State == core.VolumeBound || v.State == core.VolumeAway) {
			claims = append(claims, v)
		}
	}
	return node, claims, nil
}

func claimOf(v api.VolumeInfo) string { return v.Namespace + "/" + v.Claim }

// claimsText lists the claims of some volumes, with their sizes.
func claimsText(volumes []api.VolumeInfo) string {
	var claims []string
	for _, v := range volumes {
		claim := claimOf(v)
		if v.Bytes >= 0 {
			claim += " (" + term.FormatBytes(v.Bytes) + ")"
		}
		claims = append(claims, claim)
	}
	return strings.Join(claims, ", ")
}
