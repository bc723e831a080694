package core

import (
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/frame"
	"holon/node/core/replica"
	"holon/p2p"
)

// receive takes one frame of a member. What does not decode is dropped and reported: it cannot harm the rest.
func (c *Core) receive(from p2p.PeerID, data []byte) {
	if len(data) == 0 || !c.roster.Known(from) {
		return
	}
	row := frame.Of(data)
	if row.Handler == frame.Detector {
		c.roster.ReceiveSwim(from, data[1:])
		return
	}
	if !row.Gossip {
		c.roster.Heard(from)
	}
	if err := c.replica.Admit(c.env.Now, from, data); err != nil {
		c.roster.Complain(from, err)
		return
	}
	var err error
	switch row.Handler {
	case frame.Statuses:
		err = c.roster.Statuses.Receive(from, data)
	case frame.Referee:
		err = c.referee.Receive(from, data)
	case frame.Votes:
		err = c.votes.Receive(from, data)
	case frame.Replica:
		c.replicate(from, data)
	}
	if err != nil {
		c.roster.Complain(from, err)
	}
}

func (c *Core) receiving(from p2p.PeerID) {
	if c.roster.Known(from) {
		c.roster.Receiving(from)
		c.replica.Receiving(c.env.Now, from)
	}
}

func (c *Core) replicate(from p2p.PeerID, data []byte) {
	for out := range c.replica.Receive(c.env.Now, from, data) {
		for _, err := range out.Refused {
			c.roster.Complain(from, err)
		}
		c.apply(out)
	}
}

// IsLiveness reports whether a frame carries nothing to store: a node whose disk
// fails goes on taking such frames.
func IsLiveness(data []byte) bool { return frame.Of(data).Liveness }

// IsGossip reports whether others may have passed a frame on.
func IsGossip(data []byte) bool { return frame.Of(data).Gossip }

// ConfirmFrames ask a peer to confirm writes. It answers each with a receipt, whose IDs count from first.
func ConfirmFrames(first uint64, writes []crdt.Dot) [][]byte {
	return replica.ConfirmFrames(first, writes)
}

// ReceiptIn reads the ID of a receipt, and reports false for any other frame. A shell sends a receipt only once its readers see the batch.
func ReceiptIn(data []byte) (id uint64, is bool) { return replica.ReceiptIn(data) }

// IsStatus reports whether a frame is a node's whole status, which makes its earlier ones worthless.
func IsStatus(data []byte) bool { return len(data) > 0 && data[0] == frame.Status }

// StatusIn is the status that a frame carries, for checkers; nil if it carries none.
func StatusIn(data []byte) *state.NodeStatus {
	if !IsStatus(data) {
		return nil
	}
	s, err := state.DecodeStatus(data[1:])
	if err != nil {
		return nil
	}
	return s
}

func IsChunk(frame []byte) bool { return replica.IsChunk(frame) }

// RecordsIn lists the records that a frame carries, for checkers.
func RecordsIn(frame []byte) map[state.Key][]byte { return replica.RecordsIn(frame) }

// PutFrame is a put of records, for checkers that forge one.
func PutFrame(records map[state.Key][]byte) []byte { return replica.PutFrame(records) }
