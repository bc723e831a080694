package show

import (
	"net/netip"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/swim"
)

// madeNode is what the face of a Node was made of.
type madeNode struct {
	token  uint64
	live   bool
	peer   p2p.PeerID
	state  swim.State
	status string            // encoded, without its runs
	from   *state.NodeStatus // what that was encoded from; the face does not depend on it
	beat   int64             // its wall clock, in steps of beatShown
	since  step.Instant
	lostAt string
	subnet netip.Prefix
}

// beatShown is how often a Node is shown anew only because it was heard again, as by a
// kubelet: whoever watches is woken by it.
const beatShown = 5 * time.Minute

// deriveNode publishes a Node that has a record, or takes it back. It returns false if the node is known to be as it was.
func (pr *Presenter) deriveNode(name string) (changed bool) {
	key := state.MakeKey(state.Nodes, "", name)
	before, shown := pr.nodes[name]
	n, ok := pr.catalog.Nodes()[name]
	if !ok {
		if shown {
			delete(pr.nodes, name)
			pr.board.Retract(key)
		}
		return true
	}
	status := pr.statuses.Of(name)
	b, member := pr.roster.Member(name)
	now := madeNode{token: pr.env.Token(key), live: pr.roster.Live(name), status: before.status, from: status, subnet: pr.roster.Subnets.Of(name)}
	if status != before.from {
		now.status, before.from = roster.WithoutRuns(status), status
	}
	if status != nil {
		now.beat = status.Wall / beatShown.Milliseconds()
	}
	if member {
		now.peer, now.state = b.Peer, b.State
	}
	if !now.live && member {
		now.since, now.lostAt = b.Since, before.lostAt // clocks are set, and it stays lost since then
		if !shown || before.since != b.Since {
			now.lostAt = pr.env.Clocks.Shown(b.Since)
		}
	}
	if pr.nodes[name] = now; shown && now == before {
		return false
	}
	v := state.NodeView{
		Node: n, Status: status, Live: now.live, Labels: pr.catalog.Labels(name), Subnet: now.subnet, LostAt: now.lostAt,
	}
	if member {
		v.Peer, v.Unreachable = string(b.Peer), "the node is "+b.State.String()
	}
	pr.board.Publish(key, state.NodeFace(v), now.token)
	return true
}
