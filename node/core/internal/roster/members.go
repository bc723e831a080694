package roster

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/cert"
	"holon/p2p/swim"
)

// Member is what other parts may know of the peer that has a name.
type Member struct {
	Peer       p2p.PeerID
	Addrs      []string
	Born       crdt.Stamp
	Left       bool
	State      swim.State
	Since      step.Instant // of State
	Restarting bool         // it has said that it will be back soon
	Unsteady   step.Instant // until when it is the last choice for new pods, because it flaps
	ShutOut    bool         // it has missed a rotation of the keys
	OldKeys    bool         // a rotation has not got to it
}

// Member finds the member of a name.
func (ro *Roster) Member(name string) (m Member, ok bool) {
	b := ro.byName[name]
	if b == nil {
		return Member{}, false
	}
	return Member{b.peer, b.Addrs, b.Born, b.Left, b.state, b.since, b.restarting, b.flaps.Until, b.shutOut(), b.standing == cert.Pending && !b.Left}, true
}

// NameOf is the name under which a peer was admitted, or its ID if its record is not here.
func (ro *Roster) NameOf(peer p2p.PeerID) string {
	if b := ro.byPeer[peer]; b != nil {
		return b.Name
	}
	return string(peer)
}

// Names yields the names of all members, also of those that have left, in no particular order.
func (ro *Roster) Names() iter.Seq[string] { return maps.Keys(ro.byName) }

// Alone reports whether there has never been another member.
func (ro *Roster) Alone() bool { return len(ro.byName) <= 1 }

// Nodes lists this node and the members that have not left, sorted.
func (ro *Roster) Nodes() []string {
	names := append(make([]string, 0, len(ro.byName)+1), ro.env.Node)
	for name, m := range ro.byName {
		if !m.Left && name != ro.env.Node {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Belongs reports whether a node is this one, or a member that has not left.
func (ro *Roster) Belongs(node string) bool {
	b := ro.byName[node]
	return node == ro.env.Node || b != nil && !b.Left
}

// Known reports whether a peer may speak: it is a member, or the one that let us
// in, whose record we may not have yet (the mesh lets nobody else through).
func (ro *Roster) Known(peer p2p.PeerID) bool {
	bearer := ro.byPeer[peer]
	return bearer == nil || !bearer.Left && !bearer.shutOut()
}

// Complain reports a frame that was ignored, up to complaintsMax times for each peer.
func (ro *Roster) Complain(from p2p.PeerID, err error) {
	if ro.complaints[from]++; ro.complaints[from] <= complaintsMax {
		ro.env.Warn("", "BadFrame", "ignored a message from peer %s: %v", from, err)
	}
}

// ReadMember takes a changed member record. It reports a bad one itself, and never fails.
func (ro *Roster) ReadMember(key state.Key, _ *crdt.Record) error {
	m, ok, err := state.DecodeMember(key, ro.env.Records.Record(key))
	var standing cert.Standing
	if err == nil && ok {
		standing, err = ro.believe(m)
	}
	if err != nil {
		ro.env.Warn(key, "MemberRejected", "rejected member record %s: %v", key, err)
	} else if ok {
		ro.put(m, standing)
	}
	return nil
}

// put takes a member whose certificate or voucher has been verified.
func (ro *Roster) put(m state.Member, standing cert.Standing) {
	peer := p2p.PeerID(m.Peer)
	if m.Tunnel != nil && !SignedBy(m.Tunnel, peer) {
		m.Tunnel = nil // the member writes its own again
	}
	b := ro.byPeer[peer]
	if b == nil {
		b = &member{peer: peer, state: swim.Unreachable, since: ro.env.Now}
		ro.byPeer[peer] = b
		if peer != ro.cfg.Peer && !m.Left {
			ro.swimOutput(ro.swim.Join(ro.env.Now, swim.ID(peer)))
			ro.env.Info(state.MakeKey(state.Nodes, "", m.Name), "MemberJoined", "%s is a member (peer %s)", m.Name, m.Peer)
		}
	}
	if m.Left && !b.Left && peer != ro.cfg.Peer {
		ro.swimOutput(ro.swim.Forget(ro.env.Now, swim.ID(peer)))
		b.live = false
		ro.dismissed(m)
	}
	if m.Left && peer == ro.cfg.Peer && m.EvictedBy != "" && !ro.evicted {
		ro.retire("this node was evicted from the cluster through " + m.EvictedBy)
	}
	b.Member, b.standing = m, standing
	ro.renameMembers()
	ro.noticeHeir()
	ro.recount, ro.tellMesh, ro.Subnets.due = true, true, true
	ro.env.Journal.Note(step.MemberChanged)
}

// Assume adds a member that is alive and was last heard at an instant, without a record and unknown to
// the failure detector. It is for tests, whose members exist only in what the node is told.
func (ro *Roster) Assume(m state.Member, heard step.Instant) {
	b := &member{Member: m, peer: p2p.PeerID(m.Peer), seen: true, state: swim.Alive, since: ro.env.Now, word: heard}
	b.live = b.peer != ro.cfg.Peer
	ro.byPeer[b.peer], ro.byName[m.Name], ro.recount = b, b, true
	ro.Subnets.due = ro.cfg.PodRange.IsValid()
	ro.env.Journal.Note(step.MemberChanged)
}

func (ro *Roster) verifyMember(m state.Member) error {
	if b := ro.byPeer[p2p.PeerID(m.Peer)]; b != nil && b.standing == "" && b.Name == m.Name && bytes.Equal(b.Chain, m.Chain) {
		return nil
	}
	chain, err := cert.DecodeChain(m.Chain)
	if err != nil {
		return err
	}
	if err := chain.VerifyPeer(ro.cfg.Cluster, ro.cfg.ClusterKey, p2p.PeerID(m.Peer)); err != nil {
		return err
	}
	if chain[0].Name != m.Name {
		return fmt.Errorf("certificate is for the name %q, the record says %q", chain[0].Name, m.Name)
	}
	return nil
}

// SignedBy reports whether a peer has signed a tunnel's key.
func SignedBy(t *state.Tunnel, peer p2p.PeerID) bool {
	key, err := cert.PublicKeyOf(peer)
	return err == nil && t.SignedBy(key)
}

// renameMembers finds who bears each name: of several peers that were admitted
// under one, whoever is there, or else the one admitted last. Lamport time alone
// would not do: a member that lags behind may admit the newest of them (seed 125
// of the histories).
func (ro *Roster) renameMembers() {
	before := maps.Clone(ro.byName)
	clear(ro.byName)
	for _, peer := range step.SortedKeys(ro.byPeer) {
		b := ro.byPeer[peer]
		if rival := ro.byName[b.Name]; rival == nil || ro.supersedes(b, rival) {
			ro.byName[b.Name] = b
		}
	}
	for name, b := range ro.byName {
		if was := before[name]; was != nil && was != b { // what the other one said is not this one's word
			ro.Statuses.forget(name)
			ro.env.Journal.Note(step.NameReassigned)
		}
	}
	ro.noticeRival()
}

func (ro *Roster) supersedes(b, rival *member) bool {
	there := func(m *member) bool { return m.live || m.peer == ro.cfg.Peer }
	switch {
	case b.Left != rival.Left:
		return rival.Left
	case there(b) != there(rival):
		return there(b)
	}
	return b.Born.Compare(rival.Born) > 0
}

// Speakers lists who may speak, and what those are told who were evicted: every member
// that has not left and is not shut out, and whoever let this node in. Without the latter a newcomer that has heard of one other newcomer
// only would shut out everybody else (found by seed 12 of the histories).
func (ro *Roster) Speakers() []p2p.Member {
	list := []p2p.Member{}
	for _, m := range ro.cfg.Known {
		if ro.byPeer[m.ID] == nil {
			list = append(list, m)
		}
	}
	for _, peer := range step.SortedKeys(ro.byPeer) {
		switch b := ro.byPeer[peer]; {
		case b.shutOut():
		case !b.Left:
			list = append(list, p2p.Member{ID: peer, Addrs: b.Addrs})
		case b.EvictedBy != "":
			list = append(list, p2p.Member{ID: peer, Farewell: ro.farewell(peer)})
		}
	}
	return list
}
