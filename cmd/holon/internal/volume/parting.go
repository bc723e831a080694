package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
)

// AgreedToPart says what becomes of the data on a member that is about to leave for good; empty: the node that is asked.
// If pods would have to wait, it asks at a terminal whether to go on; a script has decided that.
func AgreedToPart(ctx context.Context, a *client.App, c *client.Client, member string, yes bool) error {
	node, list, err := dataOn(ctx, c, member)
	grave, mild := partingWords(node, &list)
	if err != nil {
		grave = []string{fmt.Sprintf("cannot tell whether %s has the only data of any claim (%s)", cmp.Or(member, "this node"), client.ErrorText(err))}
	}
	for _, words := range mild {
		a.Warn(words)
	}
	if len(grave) > 0 && !yes && term.IsTerminal(a.In) {
		return cli.Question{Text: strings.Join(grave, ".\n") + ". Continue?", Basis: NodeBasis(c, node)}.Ask(ctx, a)
	}
	for _, words := range grave {
		a.Warn(words)
	}
	return nil
}

// NodeBasis is the basis of a question about all data on a node.
func NodeBasis(c *client.Client, node string) func(context.Context) (string, error) {
	return basisOf(c, func(v holonv1.VolumeInfo) bool { return v.Node == node })
}

// claimBasis also changes when a node with data of the claim comes back.
func claimBasis(c *client.Client, claim string) func(context.Context) (string, error) {
	return basisOf(c, func(v holonv1.VolumeInfo) bool { return claimOf(v) == claim })
}

func basisOf(c *client.Client, matters func(holonv1.VolumeInfo) bool) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		list, err := c.Volumes(ctx)
		var lines []string
		for _, v := range list.Items {
			if matters(v) && v.HoldsClaim() {
				lines = append(lines, fmt.Sprintln(v.Node, v.Volume, v.State))
			}
		}
		slices.Sort(lines)
		return strings.Join(lines, ""), err
	}
}

// partingWords says what the cluster loses with a node. With the grave losses, pods wait for a person.
func partingWords(node string, list *holonv1.VolumeList) (grave, mild []string) {
	var only, orphaned, replaced, copies []holonv1.VolumeInfo
	for _, v := range list.Items {
		r, image := imageOf(list, v)
		switch {
		case v.Node != node:
		case v.State == core.VolumeCopy:
			if r != nil && !v.Incomplete && image.State != string(state.ReplicaAway) && len(completeElsewhere(list, v)) == 0 {
				only = append(only, v)
			} else {
				copies = append(copies, v)
			}
		case v.State != core.VolumeBound && v.State != core.VolumeAway:
		case r == nil || len(completeElsewhere(list, v)) == 0:
			only = append(only, v)
		case r.Failover != string(valid.FailoverManual) && slices.ContainsFunc(r.Images[1:], func(i view.Replica) bool { return i.TakesOver && i.State == string(state.ReplicaCurrent) }):
			replaced = append(replaced, v)
		default:
			orphaned = append(orphaned, v)
		}
	}
	say := func(to *[]string, volumes []holonv1.VolumeInfo, format string) {
		if len(volumes) > 0 {
			*to = append(*to, fmt.Sprintf(format, node, ClaimsText(volumes)))
		}
	}
	say(&grave, only, "%s has the only data of %s; pods that use it will wait until you run 'holon volume abandon'")
	say(&grave, orphaned, "%s is the primary of %s, and no copy takes over by itself; move it first, or run 'holon volume promote' afterwards")
	say(&grave, replaced, "%s is the primary of %s; a copy takes over if the voters that are left allow it, but only 'holon volume move' is sure to")
	say(&mild, copies, "%s has a copy of %s; another node gets one, if there is any that can")
	return grave, mild
}

// dataOn lists all volumes, and names a member. The name of one that is given by its peer ID may belong to another by now, and with it the data.
func dataOn(ctx context.Context, c *client.Client, member string) (node string, list holonv1.VolumeList, err error) {
	var status holonv1.ClusterStatus
	if err := c.Get(ctx, holonv1.StatusPath, nil, &status); err != nil {
		return "", list, err
	}
	node = cmp.Or(member, status.Node)
	for _, m := range status.Members {
		if m.Peer == member {
			node = m.Name
		}
	}
	list, err = c.Volumes(ctx)
	return node, list, err
}

// InState selects the volumes of a node that are in one of some states.
func InState(list *holonv1.VolumeList, node string, states ...string) []holonv1.VolumeInfo {
	return slices.DeleteFunc(slices.Clone(list.Items), func(v holonv1.VolumeInfo) bool { return v.Node != node || !slices.Contains(states, v.State) })
}

func claimOf(v holonv1.VolumeInfo) string { return v.Namespace + "/" + v.Claim }

// ClaimsText lists the claims of some volumes, with their sizes.
func ClaimsText(volumes []holonv1.VolumeInfo) string {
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
