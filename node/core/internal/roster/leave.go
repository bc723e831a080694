package roster

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/replica"
	"holon/p2p"
)

// Leave writes the goodbye that every other member will honour. Its rank makes it
// final: no concurrent write about this member takes it back.
func (ro *Roster) Leave() error {
	self := ro.byPeer[ro.cfg.Peer]
	if self != nil && self.Left {
		return nil
	}
	owns := self == nil || ro.ownsNode(self)
	key := state.MakeKey(state.Members, "", string(ro.cfg.Peer))
	if err := ro.env.SetRanked(key, state.MemberUID(string(ro.cfg.Peer)), state.MemberLeft, 1, []byte("true")); err != nil {
		return err
	}
	var err error
	if owns {
		err = ro.env.Edits.Bury(state.MakeKey(state.Nodes, "", ro.env.Node))
	}
	ro.swimOutput(ro.swim.Leave(ro.env.Now))
	return err
}

// Eviction is core.EvictMember.
type Eviction struct {
	Member      string
	Gone, Force bool
	Consents    bool
}

// EvictMember ends the membership of another node for good.
func (ro *Roster) EvictMember(op Eviction) error {
	b := ro.memberOf(op.Member)
	if err := ro.mayEvict(op, b); err != nil {
		return err
	}
	key, uid := state.MakeKey(state.Members, "", string(b.peer)), state.MemberUID(string(b.peer))
	if op.Consents {
		ro.counted.consenting = b.peer
	}
	// Who was asked comes first: whoever reads that somebody has left sees at once that
	// it was not by itself.
	values := map[string][]byte{}
	if !b.Left {
		values[state.MemberEvictedBy] = state.EncodeRegister(ro.env.Node)
	}
	if op.Force {
		values[state.MemberForgotten] = []byte("true")
	}
	if len(values) > 0 {
		if err := ro.env.Set(key, uid, values); err != nil {
			return err
		}
	}
	if b.Left {
		return nil
	}
	if err := ro.env.SetRanked(key, uid, state.MemberLeft, 1, []byte("true")); err != nil {
		return err
	}
	if !ro.ownsNode(b) {
		return nil
	}
	if node := state.MakeKey(state.Nodes, "", b.Name); ro.env.Records.Record(node).Live() != nil {
		return ro.env.Edits.Bury(node)
	}
	return nil
}

// mayEvict says why a member is not evicted.
func (ro *Roster) mayEvict(op Eviction, b *member) error {
	switch {
	case b == nil:
		return step.ErrNotFound
	case b.peer == ro.cfg.Peer:
		return fmt.Errorf("%w: this is the node that you are connected to; to remove it, use 'holon node leave'", step.ErrInvalid)
	case (op.Gone || op.Force) && b.live && !b.Left:
		return fmt.Errorf("%w: %s is reachable, and only a node that is gone can be forgotten; to remove it, use 'holon node evict "+
			"%s'", step.ErrInvalid, b.Name, b.Name)
	case op.Gone && !op.Force && !ro.Majority():
		return fmt.Errorf("%w: half of the counted members or fewer are reachable, so they cannot agree to stop counting %s; bring some "+
			"members back, or use --force if it is gone for good", step.ErrInvalid, b.Name)
	}
	return nil
}

// memberOf finds a member by its name or its peer ID.
func (ro *Roster) memberOf(name string) *member {
	if b := ro.byPeer[p2p.PeerID(name)]; b != nil {
		return b
	}
	return ro.byName[name]
}

// dismissed follows a member that belongs to the cluster no more.
func (ro *Roster) dismissed(m state.Member) {
	about := state.MakeKey(state.Nodes, "", m.Name)
	if m.EvictedBy == "" {
		ro.env.Info(about, "MemberLeft", "%s has left the cluster", m.Name)
		return
	}
	ro.env.Warn(about, "MemberEvicted", "%s (peer %s) was evicted from the cluster through %s", m.Name, m.Peer, m.EvictedBy)
}

// farewell is what an evicted peer is told if it comes back: its own record. It stops
// its pods then. One that is not reached goes on like any that is cut off.
func (ro *Roster) farewell(peer p2p.PeerID) []byte {
	key := state.MakeKey(state.Members, "", string(peer))
	return replica.PutFrame(map[state.Key][]byte{key: ro.env.Records.Stored(key).Encoded()})
}

// retire ends what this node does: its slots are others' now. That may be known from the
// disk, at boot, so it is said with the next Step.
func (ro *Roster) retire(why string) {
	ro.evicted, ro.parting = true, why
	ro.env.Journal.Note(step.Evicted)
}

func (ro *Roster) sayParting() {
	if why := ro.parting; why != "" {
		ro.parting = ""
		ro.env.Warn("", "Evicted", "%s. Its pods are stopped; it needs a new token to join again", why)
	}
}

// Evicted reports whether this node's membership was ended by others.
func (ro *Roster) Evicted() bool { return ro.evicted }

// EvictedBy names the node through which this one was evicted, if there is one.
func (ro *Roster) EvictedBy() string {
	if own := ro.byPeer[ro.cfg.Peer]; ro.evicted && own != nil {
		return own.EvictedBy
	}
	return ""
}
