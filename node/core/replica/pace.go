package replica

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/p2p"
)

// A pull must not fill a thin link with what is already on its way:
//
//   - An answer that is overdue is not asked for again. A probe goes instead, whose answer is empty. Frames keep their
//     order, so the real one is lost only if that comes first.
//   - A pull is given up when nothing has come for the replica's patience, however long an answer takes.
//   - All peers have the same records, so only one at a time is asked for more than a small first chunk.
//   - Chunks are cut to the link, since votes and statuses wait behind them.
const (
	pullTimeout = 3 * time.Second // without an answer or a part of one: send a probe
	pullTries   = 3               // for one answer, or more to fill Config.Patience
	// probeAnyway is when a probe goes although bytes keep coming, since they may be those of other frames.
	probeAnyway = 30 * time.Second

	chunkBytesFirst = 32 << 10
	chunkBytesMin   = 8 << 10
	chunkTime       = 1500 * time.Millisecond // that one should spend on the wire
	chunkGrowth     = 4                       // from one to the next, at most
)

// lastDot comes after all others. A pull from there on is a probe, which every version answers with an empty chunk.
var lastDot = crdt.Dot{Replica: crdt.ReplicaID(bytes.Repeat([]byte{0xff}, len(crdt.ReplicaID{}))), Counter: crdt.CounterMax}

// question is the answer that a pull waits for.
type question struct {
	open      bool // else the pull waits for its turn
	id, probe uint64
	tries     int
	posed     Instant
	asked     Instant // it, or the last probe
	// When the peer's frames were first and last reported to be slow in coming; 0: they were not.
	slowSince, moved Instant
}

func (q *question) pose(now Instant, id uint64) {
	*q = question{open: true, id: id, tries: q.tries, posed: now, asked: now}
}

// onTheWire is how long the answer took from its first byte to its last, or 0 if that was too short to tell.
// Unlike the time since the question, it has no round trip and no disk in it.
func (q *question) onTheWire(now Instant) time.Duration {
	if q.slowSince == 0 {
		return 0
	}
	return now - q.slowSince + p2p.ReceivingEvery
}

// nextSize is that of the chunk after one that had a size and took a time.
func nextSize(size int, took time.Duration) int {
	fits := int64(size) * int64(chunkTime) / int64(max(took, chunkTime/chunkGrowth))
	return int(min(max(fits, chunkBytesMin), chunkBytesMax))
}

// fetch is the oldest large record that was asked for by its key, and may not be here yet.
type fetch struct {
	from  p2p.PeerID
	dot   crdt.Dot
	moved Instant
}

func (r *Replica) patience() time.Duration { return max(r.cfg.Patience, pullTries*pullTimeout) }

func (r *Replica) fetching() bool {
	f := &r.sync.fetch
	return f.from != "" && r.now < f.moved+r.patience() && r.peers.Speaks(f.from) && !r.store.context.Has(f.dot)
}

// Receiving takes the news that a long frame of a peer is still coming in.
func (r *Replica) Receiving(now Instant, from p2p.PeerID) {
	if r.begin(now); r.sync.fetch.from == from && r.fetching() {
		r.sync.fetch.moved = r.now
	}
	if p := r.sync.pulls[from]; p != nil && p.open {
		if p.moved, p.tries = r.now, 0; p.slowSince == 0 {
			p.slowSince = r.now
		}
	}
}

// goOn asks for the next chunk unless records are on their way. Of several peers it takes the one that answered fastest.
func (r *Replica) goOn() {
	s := &r.sync
	if len(s.pulls) == 0 {
		return
	}
	var next p2p.PeerID
	for _, peer := range slices.Sorted(maps.Keys(s.pulls)) {
		switch p := s.pulls[peer]; {
		case p.open && p.began && p.check == nil:
			return
		case !p.open && (next == "" || p.took < s.pulls[next].took):
			next = peer
		}
	}
	switch {
	case next == "":
	case r.fetching():
		r.wake(r.now + pullTimeout)
	default:
		r.askChunk(next)
		r.wake(r.now + pullTimeout)
	}
}

// tickPull probes for an answer that is overdue, and gives up a pull on which nothing moves.
func (r *Replica) tickPull(peer p2p.PeerID, p *pull) {
	due := min(max(p.asked, p.moved)+pullTimeout, p.asked+probeAnyway)
	switch {
	case p.open && r.now < due:
		r.wake(due)
	case time.Duration(p.tries)*pullTimeout >= r.patience() || !r.peers.Speaks(peer):
		r.endPull(peer)
	case p.open:
		if p.probe == 0 {
			r.sync.nextID++
			p.probe = r.sync.nextID
		}
		p.tries, p.asked = p.tries+1, r.now
		r.send(peer, kindPull, pullBody{ID: p.probe, Context: r.store.context.Encode(), By: lastDot.Replica, At: lastDot.Counter})
		r.wake(r.now + pullTimeout)
	}
}

// askAgain follows the answer to a probe, which shows that the question or its answer was lost.
func (r *Replica) askAgain(from p2p.PeerID, p *pull) {
	if p.check != nil {
		r.resendCheck(from, p)
	} else {
		r.askChunk(from)
	}
}
