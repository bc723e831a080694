package problems

import (
	"slices"

	"holon/crdt/state"
	"holon/node/api/view"
	"holon/node/core"
)

// dataMoved is the problem of a node that waits for a person to confirm that its data directory was moved.
func (in *Input) dataMoved(node string) view.Problem {
	p := ofNode(node, "moved", view.Critical, state.DataMoved, "waits after a move of its data directory")
	p.Next = "Make sure that this directory is the newest, and that the old one stays out of use. The command says what it does, and asks. " +
		"After a restore from a backup, see 'holon quorum recover' and 'holon volume promote' instead."
	leads := func(v core.ReplicatedVolume) bool { return v.Images[0].Node == node }
	if !slices.ContainsFunc(in.View.Replicated, leads) && !in.finder.NeedsVoters(in.Cache, in.View) {
		p.Severity = view.Notice
	}
	p.Command = "holon node moved " + node
	return p
}

// blameMove makes a problem an effect of such a move on one of some nodes, if there is any. Its own remedy would use force.
func (in *Input) blameMove(p view.Problem, nodes ...string) view.Problem {
	moved := func(m core.MemberView) bool {
		return slices.Contains(nodes, m.Name) && m.InReach() && m.Status != nil &&
			slices.ContainsFunc(m.Status.Conditions, func(c state.Condition) bool { return c.Type == state.DataMoved })
	}
	if at := slices.IndexFunc(in.View.Members, moved); at >= 0 {
		cause := in.dataMoved(in.View.Members[at].Name)
		p.CausedBy, p.Next, p.Command = cause.ID, cause.Next, cause.Command
	}
	return p
}
