package replica

import (
	"maps"
	"slices"

	"holon/crdt"
	"holon/p2p"
)

// owedMax bounds the requests of one peer that wait for their writes. The oldest are dropped: their clients have had their answers.
const owedMax = 256

// Unspread lists the writes that the next Spread offers.
func (r *Replica) Unspread() (dots []crdt.Dot) {
	for _, key := range r.store.outbox.order {
		if r.store.entries[key] != nil {
			dots = append(dots, r.store.outbox.dots[key])
		}
	}
	return dots
}

// ConfirmFrames ask a peer for receipts, one for each frame, with the IDs from first on.
func ConfirmFrames(first uint64, dots []crdt.Dot) (frames [][]byte) {
	for some := range slices.Chunk(dots, chunkRecordsMax) {
		body := confirmBody{ID: first + uint64(len(frames))}
		for _, d := range some {
			body.Dots = append(body.Dots, packedDot{d.Replica, d.Counter})
		}
		frames = append(frames, encodeMessage(kindConfirm, body))
	}
	return frames
}

// ReceiptIn reads the ID of a receipt. It reports false for any other frame.
func ReceiptIn(frame []byte) (id uint64, is bool) {
	var body receiptBody
	is = len(frame) > 0 && frame[0] == kindReceipt && decodeMessage(frame, &body) == nil
	return body.ID, is
}

func (r *Replica) receiveConfirm(from p2p.PeerID, body confirmBody) {
	owed := r.owed[from]
	r.owed[from] = append(owed[max(len(owed)+1-owedMax, 0):], body)
}

// tickReceipts answers the requests whose writes are all here. A put may be lost, and a large record is fetched, so the order of
// frames proves nothing. The context does: each of its dots is covered by a record (I2).
func (r *Replica) tickReceipts() {
	if len(r.owed) == 0 {
		return
	}
	here := func(d packedDot) bool { return r.store.context.Has(crdt.Dot{Replica: d.By, Counter: d.At}) }
	for _, peer := range slices.Sorted(maps.Keys(r.owed)) {
		var still []confirmBody
		for _, q := range r.owed[peer] {
			for len(q.Dots) > 0 && here(q.Dots[0]) {
				q.Dots = q.Dots[1:]
			}
			if len(q.Dots) == 0 {
				r.saveRenewals() // a receipt says that the writes are on disk, whatever they are
				r.send(peer, kindReceipt, receiptBody{q.ID})
			} else if r.peers.Speaks(peer) {
				still = append(still, q)
			}
		}
		if r.owed[peer] = still; still == nil {
			delete(r.owed, peer)
		}
	}
}
