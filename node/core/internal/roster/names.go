package roster

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/swim"
)

// A name belongs to whoever was admitted under it last, once those who count agree
// (counted.go). A machine that was replaced while it was off learns of that when it is back:
// its data may be wanted, its pods are its successor's. So it stops them and leaves.
// Evicting it during the join instead would end a healthy machine if the join's reply were
// lost.

// heirOf is who bears the name of a member in its place; nil: it is the member's own.
func (ro *Roster) heirOf(b *member) *member {
	if b == nil || b.Left || !b.Uncounted {
		return nil
	}
	if next := ro.lastOfNames()[b.Name]; next != b && !next.gone() {
		return next
	}
	return nil
}

// noticeHeir ends what this node does once its name is another's.
func (ro *Roster) noticeHeir() {
	heir := ro.heirOf(ro.byPeer[ro.cfg.Peer])
	if heir == nil || ro.evicted || ro.env.Ablate == step.NameRule {
		return
	}
	ro.retire(fmt.Sprintf("another machine joined as %s while this one was away (peer %s) and now has the name", ro.env.Node, heir.peer))
}

// noticeRival looks for a machine in reach that joined under this node's name after it. Whose
// the name is those who count decide, and a split can put that off. Meanwhile a slot of a
// StatefulSet would run on both (seed 493 of kind returns): the later one has it.
func (ro *Roster) noticeRival() {
	was := ro.rival
	ro.rival = ""
	own := ro.byPeer[ro.cfg.Peer]
	if own == nil || own.gone() {
		return
	}
	if last := ro.lastOfNames()[own.Name]; last != own && last.live {
		ro.rival = last.peer
	}
	if ro.rival == was {
		return
	}
	ro.env.Journal.Note(step.NameContested)
	if ro.rival != "" {
		ro.env.Warn(state.MakeKey(state.Nodes, "", own.Name), "NameTaken",
			"another machine joined as %s (peer %s); pods of StatefulSets are stopped here until most members agree which of the two has the "+
				"name", own.Name, ro.rival)
	}
}

// ownsNode reports whether the Node object of a member's name is the member's, and not that
// of another machine which bears the name.
func (ro *Roster) ownsNode(b *member) bool {
	for _, other := range ro.byPeer {
		if other != b && other.Name == b.Name && !other.gone() {
			return false
		}
	}
	return true
}

// tickNames ends the membership of the dead of whom a live member bears the name, although it
// was admitted first: whoever let it in had not heard of them (seed 125 of the histories).
// A machine that has just come back takes its successor for dead until it has heard of it.
func (ro *Roster) tickNames() {
	if len(ro.byPeer) == len(ro.byName) || !ro.Settled() || !ro.Majority() {
		return
	}
	last := ro.lastOfNames()
	for _, peer := range step.SortedKeys(ro.byPeer) {
		b := ro.byPeer[peer]
		dead := last[b.Name]
		if b == dead || b.gone() || !ro.isThere(b) || dead.gone() || dead.peer == ro.cfg.Peer || dead.state != swim.Unreachable || ro.env.Now < dead.since+ro.cfg.LostAfter {
			continue
		}
		if err := ro.EvictMember(Eviction{Member: string(dead.peer)}); err != nil {
			ro.env.Warn(state.MakeKey(state.Nodes, "", b.Name), "NotWritten", "cannot record that %s (peer %s) is gone: "+
				"%v", dead.Name, dead.peer, err)
		}
	}
}

// Double is a machine in reach whose name is another's.
type Double struct {
	Name   string
	Peer   p2p.PeerID
	Bearer p2p.PeerID // of the name
}

func (ro *Roster) Doubles() (list []Double) {
	for _, peer := range step.SortedKeys(ro.byPeer) {
		b := ro.byPeer[peer]
		if bearer := ro.byName[b.Name]; bearer != b && !b.Left && (b.live || peer == ro.cfg.Peer) {
			list = append(list, Double{Name: b.Name, Peer: peer, Bearer: bearer.peer})
		}
	}
	return list
}

// NameContested reports whether a reachable machine has joined under this node's name after it.
func (ro *Roster) NameContested() bool { return ro.rival != "" }

// Cloned takes the news that a machine at an address runs with this node's identity.
func (ro *Roster) Cloned(at string) {
	if ro.clone.Hear(ro.env.Now, at) {
		ro.env.Warn(state.MakeKey(state.Nodes, "", ro.env.Node), "Cloned", "%s", ro.clone)
	}
	ro.env.Journal.Note(step.ReportChanged)
}

func (ro *Roster) tickClone() {
	if s := &ro.clone; s.Expire(ro.env.Now) {
		ro.env.Journal.Note(step.ReportChanged)
	} else if s.At != "" {
		ro.env.Wake(s.Until)
	}
}

// Conditions are the roster's share of this node's status.
func (ro *Roster) Conditions() []state.Condition { return ro.clone.Conditions() }
