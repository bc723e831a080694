package votes

import (
	"slices"

	"holon/crdt"
	"holon/p2p/quorum"
)

// MovedFrom reports whether this node's database had some name before its data directory was copied or put into another machine,
// and nothing else has happened to it. Only a person knows whether the copy is the newest state, so that alone gives it no rights.
func (v *Votes) MovedFrom(database string) bool {
	return slices.ContainsFunc(v.cfg.MovedFrom, func(id crdt.ReplicaID) bool { return id.String() == database })
}

// LostByMove reports whether the voters can never agree again, and this node has lost its vote by such a move.
func (v *Votes) LostByMove() bool {
	if len(v.cfg.MovedFrom) == 0 {
		return false
	}
	c := v.machine.Config()
	former := func(one quorum.Voter) bool { return one.Node == v.ownSeat().Node && v.MovedFrom(one.Disk) }
	return slices.ContainsFunc(slices.Concat(c.Voters, c.Next), former) && !c.Quorum(func(s quorum.Seat) bool { return !v.judge(s).Lost })
}
