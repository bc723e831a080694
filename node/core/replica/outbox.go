package replica

import (
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
)

// Gossip of what was written here.
const (
	haveBytes = 16 << 10 // larger records are offered, not sent
	fetchMax  = 64       // records asked for at once
)

// outbox is what was written here since the last Spread.
type outbox struct {
	dots  map[state.Key]crdt.Dot
	order []state.Key
}

func (o *outbox) add(key state.Key, d crdt.Dot) {
	if o.dots == nil {
		o.dots = map[state.Key]crdt.Dot{}
	}
	if _, waits := o.dots[key]; !waits {
		o.order = append(o.order, key)
	}
	o.dots[key] = d
}

// Spread offers to the peers what was written here since the last call. A shell
// calls it once per batch, when it hands the batch to the disk, and sends the
// envelopes once that is durable. So the disk sets the pace: what one sync makes
// durable shares a frame, and a write that comes alone waits for nothing.
func (r *Replica) Spread() [][]byte {
	o := r.store.outbox
	r.store.outbox = outbox{}
	var frames [][]byte
	var put putBody
	var have haveBody
	size := 0
	flush := func() {
		if len(put.Records) > 0 {
			frames = append(frames, encodeMessage(kindPut, put))
			put, size = putBody{}, 0
		}
	}
	for _, key := range o.order {
		e, d := r.store.entries[key], o.dots[key]
		if e == nil {
			continue // purged meanwhile
		}
		n := len(key) + len(e.encoded) + 16
		if n > haveBytes {
			have.Records = append(have.Records, haveRecord{Key: key, By: d.Replica, At: d.Counter, Size: n})
			continue
		}
		if size+n > putBytesMax {
			flush()
		}
		put.Records, size = append(put.Records, packedRecord{Key: key, Record: e.encoded}), size+n
	}
	flush()
	for few := range slices.Chunk(have.Records, fetchMax) {
		frames = append(frames, encodeMessage(kindHave, haveBody{Records: few}))
	}
	return frames
}

// receiveHave asks for the large records that are not here yet.
func (r *Replica) receiveHave(from p2p.PeerID, body haveBody) {
	var fetch fetchBody
	for _, h := range body.Records {
		if !r.store.context.Has(crdt.Dot{Replica: h.By, Counter: h.At}) && len(fetch.Keys) < fetchMax {
			if fetch.Keys = append(fetch.Keys, h.Key); !r.fetching() {
				r.sync.fetch.from, r.sync.fetch.dot, r.sync.fetch.moved = from, crdt.Dot{Replica: h.By, Counter: h.At}, r.now
			}
		}
	}
	if len(fetch.Keys) > 0 {
		r.count.Fetched += len(fetch.Keys)
		r.send(from, kindFetch, fetch)
	}
}
