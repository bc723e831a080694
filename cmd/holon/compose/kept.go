package compose

import (
	"context"
	"slices"
	"time"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

// removeClaims deletes claims, says what becomes of their data, and reports whether some of it may stay. That is up
// to the node that has it, which may be of an older version. So the nodes are asked, while they still know the claims.
func (c *commands) removeClaims(ctx context.Context, k *cluster, claims convert.Live) (stays bool, err error) {
	if len(claims) == 0 {
		return false, nil
	}
	list, unlisted := k.Volumes(ctx)
	if err := c.remove(ctx, k, claims); err != nil {
		return false, err
	}
	if unlisted != nil {
		term.Fprintf(c.Err, "The cluster may keep the data for a while; an administrator sees that with 'holon volume ls'.\n")
		return true, nil
	}
	names := namesOf(claims)
	for _, v := range list.Items {
		if v.Namespace == k.Namespace && slices.Contains(names, v.Claim) {
			stays = c.sayFate(v) || stays
		}
	}
	if stays {
		term.Fprintf(c.Err, "'holon volume undelete %s/NAME' brings data back, and 'holon volume rm' removes it now.\n", k.Namespace)
	}
	return stays, nil
}

func (c *commands) sayFate(v holonv1.VolumeInfo) (stays bool) {
	switch {
	case v.State == "node unreachable":
		term.Fprintf(c.Err, "The data of %s stays on %s at least until that node is reachable again.\n", v.Claim, v.Node)
	case v.State == "bound" && v.KeepSeconds > 0:
		term.Fprintf(c.Err, "The data of %s stays on %s for %s.\n", v.Claim, v.Node, valid.FormatKeep(time.Duration(v.KeepSeconds)*time.Second))
	default:
		return false
	}
	return true
}
