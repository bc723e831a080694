package core

import (
	"holon/crdt/state"
	"holon/node/core/replica"
	"holon/p2p"
)

// receive takes one frame of a member. What does not decode is dropped and
// said once per peer: it cannot harm the rest.
func (c *Core) receive(from p2p.PeerID, frame []byte) {
	if len(frame) == 0 || !c.members.known(from) {
		return
	}
	if frame[0] == replica.KindSwim {
		c.swimReceive(from, frame[1:])
		return
	}
	if !IsGossip(frame) { // gossip is relayed: it may be old
		c.heard(from)
	}
	if err := c.replica.Admit(c.now, from, frame); err != nil {
		c.members.complain(c, from, err)
		return
	}
	switch frame[0] {
	case replica.KindStatusAsk:
		c.sendStatus(from)
	case replica.KindStatus:
		s, err := c.readStatus(from, frame[1:])
		if err != nil {
			c.members.complain(c, from, err)
			return
		}
		c.receiveStatus(from, s)
	default:
		for out := range c.replica.Receive(c.now, from, frame) {
			for _, err := range out.Refused {
				c.members.complain(c, from, err)
			}
			c.replicaOutput(out)
		}
	}
}

// askStatus asks a peer for its status. The body is empty.
func (c *Core) askStatus(peer p2p.PeerID) { c.send(peer, []byte{replica.KindStatusAsk, 0xa0}) }

func (c *Core) send(to p2p.PeerID, frame []byte) {
	c.out.Send = append(c.out.Send, Envelope{To: to, Frame: frame})
}

// IsLiveness reports whether a frame carries nothing to store: a node whose disk
// fails goes on taking such frames.
func IsLiveness(frame []byte) bool {
	return len(frame) > 0 && (frame[0] == replica.KindSwim || frame[0] == replica.KindStatus || frame[0] == replica.KindStatusAsk)
}

// StatusIn is the status that a frame carries, for checkers; nil if it carries none.
func StatusIn(frame []byte) *state.NodeStatus {
	if len(frame) == 0 || frame[0] != replica.KindStatus {
		return nil
	}
	s, err := state.DecodeStatus(frame[1:])
	if err != nil {
		return nil
	}
	return s
}

// IsGossip reports whether others may have passed a frame on.
func IsGossip(frame []byte) bool { return replica.IsGossip(frame) }

// IsChunk reports whether a frame is a part of an answer to a pull, for checkers.
func IsChunk(frame []byte) bool { return replica.IsChunk(frame) }

// RecordsIn lists the records that a frame carries, for checkers.
func RecordsIn(frame []byte) map[state.Key][]byte { return replica.RecordsIn(frame) }

// PutFrame is a put of records, for checkers that forge one.
func PutFrame(records map[state.Key][]byte) []byte { return replica.PutFrame(records) }
