package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
)

// AddPartingFlag gives the flag to a verb that takes a node out of the cluster.
func (m *MoveChoice) AddPartingFlag(c *cobra.Command) {
	m.AddFlag(c)
	c.Flags().Lookup(moveFlag).Usage = "move the data of local claims too; without the flag, a terminal is asked; with =false, nothing is handed over first"
}

// Declined reports whether the user has passed --move-volumes=false.
func (m *MoveChoice) Declined() bool { return !m.Yes && m.cmd.Flags().Changed(moveFlag) }

// Part moves what BeforeParting lists.
func (m *MoveChoice) Part(ctx context.Context, a *client.App, c *client.Client, member string, mayAsk bool) error {
	volumes, err := m.BeforeParting(ctx, a, c, member, mayAsk)
	if err == nil {
		err = HandOver(ctx, a, c, volumes)
	}
	if err != nil {
		return fmt.Errorf("%s is still a member: %w", cmp.Or(member, "the node"), err)
	}
	return nil
}

// BeforeParting lists the volumes that are to move off a member before it leaves for good; empty: the node that is asked. Those are
// the replicated ones of which it is the primary, and the others that the user chooses. It fails if a replicated volume would stop.
func (m *MoveChoice) BeforeParting(ctx context.Context, a *client.App, c *client.Client, member string, mayAsk bool) ([]holonv1.VolumeInfo, error) {
	if m.Declined() {
		return nil, nil
	}
	var status holonv1.ClusterStatus
	var list holonv1.VolumeList
	err := c.Get(ctx, holonv1.StatusPath, nil, &status)
	if err == nil {
		list, err = c.Volumes(ctx)
	}
	if err != nil && !m.Yes { // AgreedToPart says so, and a node that leaves still hands over what it can
		return nil, ctx.Err()
	} else if err != nil {
		return nil, err
	}
	who := cmp.Or(member, status.Node)
	at := slices.IndexFunc(status.Members, func(one holonv1.MemberInfo) bool { return (one.Name == who || one.Peer == who) && one.State != "left" })
	if at < 0 || member != "" && status.Members[at].Name == status.Node { // the eviction will say what is wrong with that
		return nil, nil
	}
	leaver := status.Members[at]
	staying := slices.DeleteFunc(status.Members, func(one holonv1.MemberInfo) bool { return one.Name == leaver.Name || one.State == "left" })
	var moving []holonv1.VolumeInfo
	if len(staying) > 0 && leaver.State != "unreachable" {
		if moving, err = primariesToMove(ctx, a, c, &list, leaver.Name, staying); err != nil {
			return nil, err
		}
	}
	others := slices.DeleteFunc(InState(&list, leaver.Name, core.VolumeBound, core.VolumeAway), func(v holonv1.VolumeInfo) bool {
		return slices.ContainsFunc(moving, func(w holonv1.VolumeInfo) bool { return claimOf(w) == claimOf(v) })
	})
	others, err = m.choose(ctx, a, c, leaver.Name, others, mayAsk)
	return append(moving, others...), err
}

// primariesToMove also lists the local volumes of the same pods, which go along.
func primariesToMove(ctx context.Context, a *client.App, c *client.Client, list *holonv1.VolumeList, node string, staying []holonv1.MemberInfo) ([]holonv1.VolumeInfo, error) {
	var claims, obstacles []string
	for i := range list.Replicated {
		r := &list.Replicated[i]
		claim := r.Namespace + "/" + r.Claim
		if why := dependsOn(r, node, staying); why != "" {
			obstacles = append(obstacles, claim+": "+why)
		}
		if r.Images[0].Node != node || r.Images[0].State != string(state.ReplicaPrimary) || slices.Contains(claims, claim) {
			continue
		}
		move, err := moveVolume(ctx, a, c, claim, holonv1.VolumeMoveRequest{DryRun: true})
		if claims = append(claims, move.Claims...); err != nil {
			obstacles = append(obstacles, fmt.Sprintf("%s: it has to move to a node that can run its pods, and cannot: %s", claim, client.ErrorText(err)))
		}
	}
	if len(obstacles) > 0 {
		return nil, fmt.Errorf("replicated volumes still need %s:\n  %s\nmend that and run the command again, or accept that their pods may stay down with --%s=false",
			node, strings.Join(obstacles, "\n  "), moveFlag)
	}
	return slices.DeleteFunc(InState(list, node, core.VolumeBound), func(v holonv1.VolumeInfo) bool { return !slices.Contains(claims, claimOf(v)) }), nil
}

// dependsOn says why a volume cannot do without a node, even if its primary moves; empty if it can.
func dependsOn(r *view.Replicated, node string, staying []holonv1.MemberInfo) string {
	at := slices.IndexFunc(r.Images, func(i view.Replica) bool { return i.Node == node })
	if at < 0 {
		return ""
	}
	worth := func(i view.Replica) int { // for a promotion; -1: nothing
		return slices.Index([]state.ReplicaState{state.ReplicaBehind, state.ReplicaFollowing, state.ReplicaCurrent, state.ReplicaPrimary}, state.ReplicaState(i.State))
	}
	asGood := func(i view.Replica) bool { return i.Node != node && worth(i) >= worth(r.Images[at]) }
	holders := len(slices.DeleteFunc(slices.Clone(staying), func(m holonv1.MemberInfo) bool { return m.Witness }))
	switch {
	case at > 0 && worth(r.Images[at]) >= 0 && !slices.ContainsFunc(r.Images, asGood):
		return fmt.Sprintf("its primary %s does not serve it, and the best copy is on %s; bring %[1]s back, or see 'holon volume promote %[3]s/%[4]s --dry-run'",
			r.Images[0].Node, node, r.Namespace, r.Claim)
	case r.MinCopies > max(holders, 1):
		return fmt.Sprintf("%s asks for %d copies of each write, and too few nodes would be left; add a node, or lower it", valid.MinCopiesAnnotation, r.MinCopies)
	}
	return ""
}

// HandOver moves volumes off a node that is about to leave.
func HandOver(ctx context.Context, a *client.App, c *client.Client, volumes []holonv1.VolumeInfo) error {
	return MoveAll(ctx, a, c, volumes, func(m holonv1.VolumeMove) { term.Fprintf(a.Out, "%s\n", MovedText(m)) })
}
