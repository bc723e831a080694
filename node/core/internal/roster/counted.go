package roster

import (
	"cmp"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/swim"
)

// counted are the members of whom more than half make a majority. Records say who
// belongs to the cluster, and any node may write them; so that a cut-off side can
// neither admit nor evict itself into a majority, what they say counts late:
//
//	a change counts  <=>  more than half of those who counted before held it at a time
//	majority         <=>  more than half of those who count are in reach,
//	                      and more than half of those who will
//
// A context that has the write says that a peer holds it. Whoever finds that enough
// do writes into the member's record that the change counts: so it does for
// all who hear of it, also once those who held it are gone.
//
// Of several peers of one name the one that was admitted last counts, in every view: the
// one that is there may be another one on each side of a split.
type counted struct {
	peers   map[p2p.PeerID]bool
	waiting []membership // what records say and does not count yet, sorted by peer
	// consenting has agreed to its eviction through this node. Nobody listens to it afterwards, so its context cannot say so.
	consenting p2p.PeerID
}

// membership is a change of who counts.
type membership struct {
	peer  p2p.PeerID
	joins bool
	// dot is the write that says so. Whoever left by himself holds it, although nobody
	// hears of him any more.
	dot crdt.Dot
	own bool
	// holders are who is known to hold the write. Not by what they lack nothing of: where a
	// disk was lost, the counters of its replica have gaps for ever (seed 15 of the
	// histories).
	holders map[p2p.PeerID]bool
	// since when enough do; 0: they do not.
	since step.Instant
}

// Belonging are the peers that count once all that the records say counts.
func (ro *Roster) Belonging() map[p2p.PeerID]bool {
	peers := map[p2p.PeerID]bool{}
	for _, b := range ro.lastOfNames() {
		if !b.gone() {
			peers[b.peer] = true
		}
	}
	return peers
}

// gone: it will never count again.
func (b *member) gone() bool { return b.Left || b.Uncounted || b.Forgotten }

// lastOfNames finds whom of the peers of each name was admitted last, of those who have
// not left. One whose going has been counted does not come back when his successor
// leaves (seed 67 of the histories).
func (ro *Roster) lastOfNames() map[string]*member {
	last := make(map[string]*member, len(ro.byName))
	for _, b := range ro.byPeer {
		rival := last[b.Name]
		if rival == nil || rival.gone() && !b.gone() || rival.gone() == b.gone() && b.Born.Compare(rival.Born) > 0 {
			last[b.Name] = b
		}
	}
	return last
}

// tickCounted follows the records, and writes which changes count. Nodes take turns by
// name, so that mostly one of them writes it.
func (ro *Roster) tickCounted() {
	if ro.recount {
		ro.recount = false
		ro.env.Journal.Note(step.ReachChanged)
		before := ro.counted.waiting
		ro.counted.peers = ro.counting()
		ro.counted.waiting = ro.memberships()
		for i := range ro.counted.waiting {
			ro.counted.waiting[i].remember(before)
		}
	}
	for i := range ro.counted.waiting {
		if m := &ro.counted.waiting[i]; ro.counts(m) {
			ro.count(m)
		}
	}
	if ro.recount {
		ro.env.Wake(ro.env.Now)
	}
}

func (ro *Roster) counting() map[p2p.PeerID]bool {
	peers := map[p2p.PeerID]bool{}
	for _, b := range ro.byPeer {
		if b.Counts() {
			peers[b.peer] = true
		}
	}
	return peers
}

// memberships lists where who belongs to the cluster differs from who counts.
func (ro *Roster) memberships() (changes []membership) {
	last := ro.lastOfNames()
	for _, peer := range step.SortedKeys(ro.byPeer) {
		b := ro.byPeer[peer]
		next := last[b.Name]
		switch {
		case !b.gone() && next == b && !b.Counts():
			changes = append(changes, membership{peer: peer, joins: true, dot: b.Admitted})
		case b.Left && b.Counts():
			changes = append(changes, membership{peer: peer, dot: b.LeftBy, own: b.EvictedBy == ""})
		case next != b && (b.Counts() || !b.gone() && next.live):
			changes = append(changes, membership{peer: peer, dot: next.Admitted})
		}
	}
	return changes
}

// remember takes over what was known of a change.
func (m *membership) remember(before []membership) {
	for i := range before {
		if old := &before[i]; old.peer == m.peer && old.dot == m.dot {
			m.holders, m.since = old.holders, old.since
			return
		}
	}
	m.holders = map[p2p.PeerID]bool{}
}

// NoteHolder looks in a peer's context for the changes that wait.
func (ro *Roster) NoteHolder(peer p2p.PeerID, context *crdt.Context) {
	for _, m := range ro.counted.waiting {
		if context.Has(m.dot) {
			m.holders[peer] = true
		}
	}
}

// counts reports whether more than half of those who count hold a change.
func (ro *Roster) counts(m *membership) bool {
	if most := len(m.holders) + 2; 2*most <= len(ro.counted.peers) { // with this node and the member itself
		return false
	}
	holders, own := 0, m.own || !m.joins && m.peer == ro.counted.consenting
	for peer := range ro.counted.peers {
		if peer == ro.cfg.Peer || own && peer == m.peer || m.holders[peer] {
			holders++
		}
	}
	return 2*holders > len(ro.counted.peers)
}

// count writes that a change counts, when it is this node's turn.
func (ro *Roster) count(m *membership) {
	if m.since == 0 {
		m.since = ro.env.Now
	}
	turn := m.since + ro.TurnDelay()
	if ro.env.Now < turn {
		ro.env.Wake(turn)
		return
	}
	register, words := state.MemberCounted, "counts"
	if !m.joins {
		register, words = state.MemberUncounted, "no longer counts"
	}
	name := ro.byPeer[m.peer].Name
	key := state.MakeKey(state.Members, "", string(m.peer))
	if err := ro.env.Set(key, state.MemberUID(string(m.peer)), map[string][]byte{register: []byte("true")}); err != nil {
		ro.env.Warn(key, "NotWritten", "cannot record that %s %s towards the majority: %v", name, words, err)
		m.since = ro.env.Now + ro.cfg.RankDelay
		return
	}
	ro.env.Info(state.MakeKey(state.Nodes, "", name), "MembersCounted", "%s (peer %s) %s towards the majority", name, m.peer, words)
}

// Majority reports whether more than half of the counted members are there beyond
// doubt, and would be if all counted that this node knows of. The second half is for
// the moment in which some count by the change already and others not yet.
func (ro *Roster) Majority() bool {
	if ro.env.Ablate == step.MajorityRule {
		return true
	}
	for _, m := range ro.cfg.Known {
		if ro.byPeer[m.ID] == nil {
			return false // a newcomer that does not know yet how many they are
		}
	}
	return ro.most(ro.isThere)
}

// most reports whether something holds of more than half of those who count, and of those
// who will.
func (ro *Roster) most(holds func(*member) bool) bool {
	of := func(peers map[p2p.PeerID]bool) bool { return 2*ro.countOf(peers, holds) > len(peers) }
	return of(ro.counted.peers) && (len(ro.counted.waiting) == 0 || of(ro.Belonging()))
}

// countOf is of how many of the peers something holds.
func (ro *Roster) countOf(peers map[p2p.PeerID]bool, holds func(*member) bool) (count int) {
	for peer := range peers {
		if b := ro.byPeer[peer]; b != nil && holds(b) {
			count++
		}
	}
	return count
}

// inSight reports whether a member is in reach or suspect; this node always is.
func (ro *Roster) inSight(b *member) bool { return b.peer == ro.cfg.Peer || b.live && !b.Left }

// isThere reports whether a member is in reach beyond doubt. Suspects are not: a node that is
// cut off suspects for seconds while it waits for the answers, and moved homes meanwhile
// (seed 13 of the histories). Nor are members that were last heard before this node
// slept (seed 52), or, while it takes itself for slow, some probes ago (seed 5877).
func (ro *Roster) isThere(b *member) bool {
	since := ro.awake
	if ro.swim.Slow() {
		since = max(since, ro.env.Now-freshProbes*ro.cfg.Swim.ProbeInterval)
	}
	return b.peer == ro.cfg.Peer || ro.inSight(b) && b.state != swim.Suspect && b.word >= since
}

// freshProbes is how many intervals of probes old a word may be that a slow node counts.
const freshProbes = 10

// CountedThere is how many of those who count are reachable beyond doubt.
func (ro *Roster) CountedThere() int { return ro.countOf(ro.counted.peers, ro.isThere) }

// Awaited says in words what does not count yet.
func (ro *Roster) Awaited() (words []string) {
	for _, m := range ro.counted.waiting {
		what := "the departure of "
		if m.joins {
			what = "the join of "
		}
		words = append(words, what+ro.byPeer[m.peer].Name)
	}
	return words
}

// MajorityWithout reports whether more than half of the members would be seen.
func (ro *Roster) MajorityWithout(lose []string) bool {
	return ro.most(func(b *member) bool { return ro.inSight(b) && !slices.Contains(lose, b.Name) })
}

// Counted are the peers of whom more than half make a majority. The map is shared: read only.
func (ro *Roster) Counted() map[p2p.PeerID]bool { return ro.counted.peers }

// noteMajority keeps since when there is a majority, or none. Suspects count here: a suspicion that is
// refuted must not restart a wait of minutes.
func (ro *Roster) noteMajority() {
	now := max(ro.env.Now, 1)
	if ro.most(ro.inSight) {
		ro.alone, ro.together = 0, cmp.Or(ro.together, now)
	} else {
		ro.alone, ro.together = cmp.Or(ro.alone, now), 0
	}
}

// MajoritySince says since when this node has been without a majority, or with one. The other is 0.
func (ro *Roster) MajoritySince() (alone, together step.Instant) { return ro.alone, ro.together }
