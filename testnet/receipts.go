package testnet

import (
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core"
)

// receipts are the shell's part of the default confirmed-writes, and its rule: a write that another node has confirmed is on that
// node's disk, and so outlives the disk of its writer.
type receipts struct {
	w     *World
	asked []askedWrite // by the ID of the question
}

type askedWrite struct {
	key    state.Key
	record *crdt.Record
}

// questions ask all peers to confirm what a step has written for a client. The step's writes must not have been spread yet.
func (rc *receipts) questions(n *Node, ready *core.Ready) (questions []core.Envelope) {
	if len(ready.Acks) == 0 || len(ready.Changed) == 0 || !n.defaults().Has(defaults.ConfirmedWrites) {
		return nil
	}
	own, unspread := n.core.Replica(), n.core.Unspread()
	for _, change := range ready.Changed {
		dot := crdt.Dot{Replica: own, Counter: vectorOf(change.Record)[own]}
		if slices.Contains(unspread, dot) {
			questions = append(questions, core.Envelope{Frame: core.ConfirmFrames(uint64(len(rc.asked)), []crdt.Dot{dot})[0]})
			rc.asked = append(rc.asked, askedWrite{change.Key, change.Record})
		}
	}
	return questions
}

// sent holds a node to a receipt from the moment at which that leaves it.
func (rc *receipts) sent(n *Node, frame []byte) {
	id, is := core.ReceiptIn(frame)
	if !is || n.former { // the ledger goes by names, and this machine's is now another's
		return
	}
	rc.w.Counts.Receipts++
	rc.w.ledger.Confirmed(n.name, rc.asked[id].key, rc.asked[id].record, n.disk.record)
}

func isReceipt(frame []byte) bool {
	_, is := core.ReceiptIn(frame)
	return is
}
