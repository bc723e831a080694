package testnet

import (
	"slices"

	"holon/node/core"
)

// votesFeature: the voters are sound again after the storm. Every history plays it, as every real node votes.
var votesFeature = feature{
	name:  "votes",
	tune:  func(h *history) { h.Votes = true },
	rises: []string{"Recoveries"},
	join: func(w *World) role {
		return role{tend: func() { w.electorate.recover(0) }, judge: w.electorate.judge}
	},
}

// electorate is the administrator who looks after the voters.
type electorate struct{ part }

// recover is a careful administrator, who acts when all nodes agree that most voters are gone for good,
// or when no disk is left that knows of any (seed 329). Nodes must first have heard of so many earlier recoveries.
func (el *electorate) recover(earlier int) {
	w := el.w
	lost, unknown := true, true
	for _, n := range w.nodes {
		if !n.up || n.paused {
			return
		}
		q := n.core.View().Quorum
		lost = lost && int(q.Recoveries) >= earlier && (mostLost(q.Voters) || mostLost(q.Next))
		unknown = unknown && len(q.Voters) == 0
	}
	if !lost && !unknown {
		return
	}
	w.Counts.Recoveries++
	w.rivals.forget()
	w.nodes[0].ask(core.RecoverQuorum{}, func(ack core.Ack) {
		if ack.Err != nil {
			w.Counts.Recoveries--
		}
	})
}

func mostLost(voters []core.VoterView) bool {
	return 2*len(slices.DeleteFunc(slices.Clone(voters), func(v core.VoterView) bool { return !v.Lost })) > len(voters)
}

// judge wants as many voters as the cluster is to have, all in reach.
func (el *electorate) judge() {
	w := el.w
	for _, n := range w.nodes {
		q := n.core.View().Quorum
		if !q.InReach || len(q.Next) > 0 || len(q.Voters) != min((len(w.nodes)-1)/2*2+1, 5) || slices.ContainsFunc(q.Voters, func(v core.VoterView) bool { return v.Lost }) {
			w.violate("eventually: the voters are stuck for %s: %+v", n.name, q)
		}
		if int(q.Recoveries) > w.Counts.Recoveries {
			w.violate("eventually: %s knows of a recovery that nobody asked for", n.name)
		}
	}
}
