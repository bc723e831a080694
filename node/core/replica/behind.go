package replica

import (
	"time"

	"holon/crdt"
	"holon/p2p"
)

const (
	// behindAfter is how long a peer that answers may have writes that do not get here, before that is a problem.
	behindAfter = time.Minute
	// Time between two looks counts only up to debtsGapMax: in a longer gap this node was stopped, and could not catch up.
	debtsEvery, debtsGapMax = time.Second, 10 * time.Second
)

// debts are the peers that are known to have what this node lacks. That their digest differs is not enough, since
// they may be the ones who are behind.
type debts struct {
	owed   map[p2p.PeerID]*debt
	looked Instant
	behind p2p.PeerID // one whose debt has lasted behindAfter
}

type debt struct {
	theirs *crdt.Context // as the peer said last
	lasted time.Duration // since it began, or a pull was completed
}

// Behind names a peer that answers, and whose writes this node has failed to catch up with for a minute; empty: there is none.
func (r *Replica) Behind() p2p.PeerID { return r.sync.debts.behind }

// owe takes the context of a peer, which is not changed afterwards.
func (r *Replica) owe(peer p2p.PeerID, theirs *crdt.Context) {
	switch d := r.sync.debts.owed[peer]; {
	case r.store.context.Covers(*theirs):
		delete(r.sync.debts.owed, peer)
	case d == nil:
		r.sync.debts.owed[peer] = &debt{theirs: theirs}
	default:
		d.theirs = theirs
	}
}

// repay follows a completed pull. A node that is behind stays so until it has the newest that it knows of, or the problem
// would come and go on a link that barely keeps up.
func (r *Replica) repay(peer p2p.PeerID) {
	if d := r.sync.debts.owed[peer]; d != nil {
		if r.owe(peer, d.theirs); d.lasted < behindAfter {
			d.lasted = 0
		}
	}
}

// tickDebts needs no timer of its own, since digests keep a node with peers awake.
func (r *Replica) tickDebts() {
	ds := &r.sync.debts
	gap := r.now - ds.looked
	if gap < debtsEvery {
		return
	}
	ds.looked, ds.behind = r.now, ""
	for peer, d := range ds.owed {
		// A sync that waits for a person is a problem of its own.
		if r.sync.held != nil || !r.peers.Speaks(peer) || r.store.context.Covers(*d.theirs) {
			delete(ds.owed, peer)
		} else if d.lasted += min(gap, debtsGapMax); d.lasted >= behindAfter && (ds.behind == "" || peer < ds.behind) {
			ds.behind = peer
		}
	}
}
