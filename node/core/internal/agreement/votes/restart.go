package votes

import (
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/frame"
)

// restartNotice is how long leases are kept at the longest term after a voter has said that it restarts. They get their own term
// back only by a majority, so not before that voter is back.
const restartNotice = 30 * time.Second

// Restarting reports whether leases should have the longest term, to outlast the restart of a voter.
func (v *Votes) Restarting() bool { return v.env.Now < v.restartUntil }

// AnnounceRestart asks all nodes to lengthen their leases, if they cannot renew them without this one. It reports whether
// they have.
func (v *Votes) AnnounceRestart() (done bool) {
	if !v.QuorumWithout() || v.QuorumWithout(v.env.Node) || v.machine.ShortestLease(v.env.Now, v.ownSeat().Node) >= valid.TermMax {
		return true
	}
	for _, name := range v.roster.LiveNodes() {
		if m, _ := v.roster.Member(name); name != v.env.Node && v.roster.Levels.Of(name) >= state.QuorumLevel {
			v.env.Send(m.Peer, []byte{frame.Restart})
		}
	}
	return false
}
