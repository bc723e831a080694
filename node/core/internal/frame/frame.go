// Package frame is the table of the messages between nodes. The first byte of a frame says
// which one follows. This is wire version 1: a number is never given twice.
package frame

// The kinds of frame. The bodies of the replica's are in node/core/replica/message.go.
const (
	Swim      byte = iota + 1 // any -> any: liveness, see p2p/swim
	Put                       // writer -> all: records just written; only a hint
	Digest                    // any -> peer: "this is what I have"; the guarantee starts here
	Pull                      // behind -> ahead: "send me what my context lacks, after this dot"
	Chunk                     // ahead -> behind: a bounded part of it; the first one covers a context
	Status                    // owner -> peer: its whole state.NodeStatus
	StatusAsk                 // any -> owner: "send me your status"
	Floor                     // any -> peer: what may be purged
	Check                     // stale -> ahead: "which of these objects were deleted?"
	Gone                      // ahead -> stale: those
	Have                      // writer -> all: "I have large records"
	Fetch                     // any -> peer: "send me these", answered by a Put or a Repair
	Tree                      // any -> peer: sums of a store that differs although it must not
	Leaves                    // peer -> asker: the keys under the sums that differ
	Repair                    // any -> peer: records to be joined plainly
	Turns                     // node <-> referee: whose turn it is to write a key; see referee
	Quorum                    // any <-> voter: see p2p/quorum
	Restart                   // voter -> all: "lengthen your leases, there is no majority without me"; it has no body
	Confirm                   // writer -> peer: "tell me when you have these writes"
	Receipt                   // peer -> writer: "they are on my disk, and my readers see them"
)

// Handler is who takes a frame.
type Handler uint8

const (
	Replica  Handler = iota // it also refuses the kinds of later versions
	Detector                // the failure detector, which is exempt from the sender's rate limit
	Statuses
	Referee
	Votes
)

// Row says how a kind of frame is treated.
type Row struct {
	Handler Handler
	// Liveness frames carry nothing to store, so a node whose disk fails still takes them.
	Liveness bool
	// Gossip may have been relayed and be old, so it does not prove that its sender is alive.
	Gossip bool
}

var rows = [256]Row{
	Swim:      {Handler: Detector, Liveness: true},
	Status:    {Handler: Statuses, Liveness: true},
	StatusAsk: {Handler: Statuses, Liveness: true},
	Put:       {Handler: Replica, Gossip: true},
	Have:      {Handler: Replica, Gossip: true},
	Turns:     {Handler: Referee},
	Quorum:    {Handler: Votes},
	Restart:   {Handler: Votes},
	// The others are the replica's, and come straight from their sender.
}

// Of is the row of a frame.
func Of(frame []byte) Row {
	if len(frame) == 0 {
		return Row{}
	}
	return rows[frame[0]]
}
