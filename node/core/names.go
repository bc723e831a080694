package core

import (
	"fmt"

	"holon/crdt/state"
	"holon/p2p"
	"holon/p2p/swim"
)

// A name belongs to whoever was admitted under it last, once those who count agree
// (counted.go). A machine that was replaced while it was off learns of that when it is back:
// its data may be wanted, its pods are its successor's. So it stops them and leaves.

// heirOf is who bears the name of a member in its place; nil: it is the member's own.
func (m *members) heirOf(b *member) *member {
	if b == nil || b.Left || !b.Uncounted {
		return nil
	}
	if next := m.lastOfNames()[b.Name]; next != b && !next.gone() {
		return next
	}
	return nil
}

// noticeHeir ends what this node does once its name is another's.
func (c *Core) noticeHeir() {
	heir := c.members.heirOf(c.members.byPeer[c.cfg.Peer])
	if heir == nil || c.members.evicted || c.cfg.Ablate == NameRule {
		return
	}
	c.retire(fmt.Sprintf("another machine joined as %s while this one was away (peer %s) and now has the name", c.cfg.Node, heir.peer))
}

// noticeShadow looks for a machine in reach that joined under this node's name after it. Whose
// the name is those who count decide, and a split can put that off. Meanwhile a slot of a
// StatefulSet would run on both (seed 493 of kind returns): the later one has it.
func (c *Core) noticeShadow() {
	m, was := &c.members, c.members.shadow
	m.shadow = ""
	own := m.byPeer[c.cfg.Peer]
	if own == nil || own.gone() {
		return
	}
	if last := m.lastOfNames()[own.Name]; last != own && last.live {
		m.shadow = last.peer
	}
	if m.shadow == was {
		return
	}
	c.changed(aShadow)
	if m.shadow != "" {
		c.fact(true, state.MakeKey(state.Nodes, "", own.Name), "NameTaken",
			"another machine joined as %s (peer %s); pods of StatefulSets are stopped here until most members agree which of the two has the "+
				"name", own.Name, m.shadow)
	}
}

// ownsNode reports whether the Node object of a member's name is the member's, and not that
// of another machine which bears the name.
func (c *Core) ownsNode(b *member) bool {
	for _, other := range c.members.byPeer {
		if other != b && other.Name == b.Name && !other.gone() {
			return false
		}
	}
	return true
}

// tickNames ends the membership of the dead of whom a live member bears the name, although it
// was admitted first: whoever let it in had not heard of them (seed 125 of the histories).
// A machine that has just come back takes its successor for dead until it has heard of it.
func (c *Core) tickNames() {
	if len(c.members.byPeer) == len(c.members.byName) || !c.settled() || !c.majority() {
		return
	}
	last := c.members.lastOfNames()
	for _, peer := range sortedKeys(c.members.byPeer) {
		b := c.members.byPeer[peer]
		dead := last[b.Name]
		if b == dead || b.gone() || !c.isThere(b) || dead.gone() || dead.peer == c.cfg.Peer || dead.state != swim.Unreachable || c.now < dead.since+c.cfg.LostAfter {
			continue
		}
		if err := c.evictMember(EvictMember{Member: string(dead.peer)}); err != nil {
			c.fact(true, state.MakeKey(state.Nodes, "", b.Name), "NotWritten", "cannot record that %s (peer %s) is gone: "+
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

func (c *Core) doubles() (list []Double) {
	for _, peer := range sortedKeys(c.members.byPeer) {
		b := c.members.byPeer[peer]
		if bearer := c.members.byName[b.Name]; bearer != b && !b.Left && (b.live || peer == c.cfg.Peer) {
			list = append(list, Double{Name: b.Name, Peer: peer, Bearer: bearer.peer})
		}
	}
	return list
}

func (c *Core) cloned(ev Cloned) {
	if c.members.clone.Hear(c.now, ev.At) {
		c.fact(true, state.MakeKey(state.Nodes, "", c.cfg.Node), "Cloned", "%s", c.members.clone)
	}
	c.changed(ownWord)
}

func (c *Core) tickClone() {
	if s := &c.members.clone; s.Expire(c.now) {
		c.changed(ownWord)
	} else if s.At != "" {
		c.wake(s.Until)
	}
}
