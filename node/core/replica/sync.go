package replica

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
)

// Pace of anti-entropy.
const (
	digestEvery = time.Second            // to one live peer, in turn; give or take a quarter
	pullsMax    = 2                      // at once, so that a heal does not flood a small node
	gapPatience = 300 * time.Millisecond // how long gossip may be out of order
	poisonPause = 30 * time.Second       // before a peer that sent a bad record is pulled from again
	// differPatience is how long stores may differ without a reason: a purge that
	// got here before the word of it is no fault.
	differPatience = 5 * time.Second
)

// syncer pulls from peers what they have and this node lacks. The sender keeps
// no state: a pull carries the context and the dot to go on after, so a lost
// frame costs a retry and nothing else.
//
// A completed pull claims the context that the sender had at its first chunk:
// records that change on the sender meanwhile carry dots outside of it.
type syncer struct {
	pulls   map[p2p.PeerID]*pull
	waiting []p2p.PeerID // peers that have something, in order of arrival
	fetch   fetch
	debts   debts
	pause   map[p2p.PeerID]Instant // peers not to be pulled from before
	caught  map[p2p.PeerID]Instant // when the last pull began that was completed
	nextID  uint64
	digest  Instant    // when the next digest is due
	turn    int        // whose turn it is
	told    [32]byte   // the context in the last digest
	toldAt  int        // the turn at which that was new
	token   uint64     // of the store, at the last digest
	partner p2p.PeerID // any one
	noise   uint64     // see apart
	gapAt   Instant    // when a gap in the context was noticed first
	offer   bool       // say at once that there is something new
	// done counts since boot how often all that a peer has was known: see meet.
	done int
	held *held // a stale path that would drop too much
	// confirmed says that a person has agreed to the next one.
	confirmed bool
	differs   map[p2p.PeerID]Instant // since when a store differs without a reason
}

type pull struct {
	question
	size     int           // of the next chunk
	took     time.Duration // the last answer
	after    crdt.Dot
	cover    crdt.Context
	began    bool
	floor    crdt.Floor // the sender's
	poisoned bool       // a record could not be taken: nothing is claimed
	check    *check     // not nil: the records are here, the stale path is under way
	since    Instant
}

func newSyncer(seed uint64) syncer {
	return syncer{noise: seed, debts: debts{owed: map[p2p.PeerID]*debt{}}, caught: map[p2p.PeerID]Instant{}, pulls: map[p2p.PeerID]*pull{}, pause: map[p2p.PeerID]Instant{}, differs: map[p2p.PeerID]Instant{}}
}

// apart is d, give or take a quarter: nodes that were started or healed at one moment
// must not speak at one moment for ever. The generator is Knuth's MMIX one.
func (s *syncer) apart(d Instant) Instant {
	s.noise = s.noise*6364136223846793005 + 1442695040888963407
	return d*3/4 + Instant(s.noise>>33)%(d/2)
}

// stretch slows the digests of a large or sparing cluster once every peer has been sent the same context. A node that
// misses a write is still found soon, because those that got it speed up again.
func (s *syncer) stretch(d digestBody, peers int, sparing bool) Instant {
	const peersMin, quiet, spared = 9, 5, 60
	if d.Context != s.told {
		s.told, s.toldAt = d.Context, s.turn
	}
	switch {
	case s.turn-s.toldAt < peers:
		return 1
	case sparing:
		return spared
	case peers >= peersMin:
		return quiet
	}
	return 1
}

func (r *Replica) digestFor(answer bool) digestBody {
	epoch, seq := r.peers.Status()
	return digestBody{
		Context: r.store.context.Hash(), Floor: r.floors.id, Root: r.store.tree.root, Level: r.level(),
		Epoch: epoch, Seq: seq, Answer: answer,
	}
}

// receiveDigest starts a pull if the peer's context differs, and lets the peer
// do the same.
func (r *Replica) receiveDigest(from p2p.PeerID, d digestBody) {
	r.out.Heard = append(r.out.Heard, Heard{Peer: from, Epoch: d.Epoch, Seq: d.Seq})
	if d.Floor != r.floors.id {
		r.sendFloor(from)
	}
	if d.Context == r.store.context.Hash() {
		r.heardFrom(from, &r.store.context)
		delete(r.sync.debts.owed, from)
		if d.Floor != r.floors.id && !d.Answer {
			r.send(from, kindDigest, r.digestFor(true)) // so that it says its floor
		}
		r.compare(from, d)
		return
	}
	if !d.Answer {
		r.send(from, kindDigest, r.digestFor(true))
	}
	r.startPull(from)
}

// CatchUp reports whether all is here that the peers in reach had at an instant, and else pulls from them.
func (r *Replica) CatchUp(now, since Instant) (done bool, out Output) {
	r.begin(now)
	done = true
	for _, peer := range r.peers.InReach() {
		if r.sync.caught[peer] < since {
			done = false
			r.startPull(peer)
		}
	}
	return done, r.end()
}

func (r *Replica) startPull(from p2p.PeerID) {
	s := &r.sync
	if s.pulls[from] != nil || slices.Contains(s.waiting, from) || r.now < s.pause[from] {
		return
	}
	if len(s.pulls) >= pullsMax {
		s.waiting = append(s.waiting, from)
		return
	}
	s.pulls[from] = &pull{since: r.now, size: chunkBytesFirst}
	r.askChunk(from)
}

func (r *Replica) askChunk(from p2p.PeerID) {
	p := r.sync.pulls[from]
	r.sync.nextID++ // an answer to an earlier question may be older than what is claimed
	p.pose(r.now, r.sync.nextID)
	r.send(from, kindPull, pullBody{
		ID: p.id, Context: r.store.context.Encode(), By: p.after.Replica, At: p.after.Counter, Bytes: p.size, Strict: !p.began,
	})
}

// receivePull answers with the next records that the peer lacks, in the order of
// their dots.
func (r *Replica) receivePull(from p2p.PeerID, body pullBody) error {
	theirs, err := crdt.DecodeContext(body.Context)
	if err != nil {
		return err
	}
	r.suspectContext(from, &theirs)
	r.heardFrom(from, &theirs)
	r.owe(from, &theirs)
	after := crdt.Dot{Replica: body.By, Counter: body.At}
	chunk := chunkBody{ID: body.ID, Done: true}
	if after == (crdt.Dot{}) {
		chunk.Context = r.store.context.Encode()
	}
	size, packed, most := 0, map[string]bool{}, min(cmp.Or(body.Bytes, chunkBytesMax), chunkBytesMax)
	r.store.dots.Outside(&theirs, after, func(d crdt.Dot, key string) bool {
		if packed[key] {
			return true
		}
		e := r.store.entries[state.Key(key)]
		if size+len(e.encoded) > most && (size > 0 || body.Strict) || len(chunk.Records) >= chunkRecordsMax {
			chunk.Done = false
			return false
		}
		chunk.Records = append(chunk.Records, packedRecord{Key: state.Key(key), Record: e.encoded})
		packed[key], chunk.By, chunk.At = true, d.Replica, d.Counter
		size += len(key) + len(e.encoded)
		return true
	})
	if chunk.Done {
		chunk.Floor = r.floors.floor.Encode()
	}
	r.send(from, kindChunk, chunk)
	return nil
}

func (r *Replica) receiveChunk(from p2p.PeerID, body chunkBody, joined func()) error {
	p := r.sync.pulls[from]
	if p != nil && p.open && p.probe != 0 && p.probe == body.ID {
		r.askAgain(from, p)
		return nil
	}
	if p == nil || !p.open || p.id != body.ID || p.check != nil {
		return nil // of a pull that was given up, or again
	}
	first := !p.began
	if first {
		cover, err := crdt.DecodeContext(body.Context)
		if err != nil {
			return err
		}
		r.suspectContext(from, &cover)
		r.heardFrom(from, &cover)
		r.owe(from, &cover)
		p.cover, p.began = cover, true
	}
	size := 0
	for _, rec := range body.Records {
		size += len(rec.Key) + len(rec.Record)
		if err := r.join(rec); err != nil {
			p.poisoned = true
			r.poison(from, rec, err)
		}
		joined()
	}
	if r.sync.pulls[from] != p {
		return nil // this node has found out that it is another replica
	}
	next := crdt.Dot{Replica: body.By, Counter: body.At}
	switch {
	case body.Done:
		return r.endChunks(from, p, body.Floor, first)
	case first || next.Compare(p.after) > 0: // the first is empty if it would begin with a large record
		p.after, p.size, p.took = next, nextSize(size, p.onTheWire(r.now)), r.now-p.posed
		p.question = question{}
		r.goOn()
	}
	return nil
}

// endChunks follows the last chunk: what is here now may be claimed, once it is
// sure that nothing lives here that the sender has purged.
func (r *Replica) endChunks(from p2p.PeerID, p *pull, floor []byte, oneChunk bool) (err error) {
	if p.poisoned {
		r.sync.pause[from] = r.now + poisonPause
		r.endPull(from) // not complete, so nothing is claimed (I5)
		return nil
	}
	if p.floor, err = crdt.DecodeFloor(floor); err != nil {
		r.endPull(from)
		return err
	}
	if !oneChunk && !p.cover.CoversFloor(p.floor) && !r.store.context.CoversFloor(p.floor) {
		// The sender has purged beyond its first context, so this node could not take its floor, and would claim deletions of
		// which it has no trace (I2). The records stay, so the next pull is short.
		r.endPull(from)
		r.startPull(from)
		return nil
	}
	p.tries = 0
	if r.store.context.CoversFloor(p.floor) || r.cfg.Ablate == StaleRule {
		r.completePull(from, p)
	} else {
		r.startCheck(from, p)
	}
	return nil
}

// completePull claims what the sender had.
func (r *Replica) completePull(from p2p.PeerID, p *pull) {
	r.store.dirty = r.store.dirty || !r.store.context.Covers(p.cover)
	r.store.context.Union(p.cover)
	r.sync.caught[from] = p.since
	r.repay(from)
	r.meet(from)
	r.takeFloor(p.floor)
	r.out.Claimed = true
	r.endPull(from)
}

func (r *Replica) endPull(from p2p.PeerID) {
	s := &r.sync
	delete(s.pulls, from)
	for len(s.waiting) > 0 && len(s.pulls) < pullsMax {
		next := s.waiting[0]
		s.waiting = s.waiting[1:]
		if r.peers.Speaks(next) {
			r.startPull(next)
		}
	}
}

// receivePut joins what a writer has just written. Gossip is a hint: if it
// leaves a gap in the context, a pull follows.
func (r *Replica) receivePut(from p2p.PeerID, body putBody, joined func()) {
	for _, rec := range body.Records {
		if err := r.join(rec); err != nil {
			r.poison(from, rec, err)
		}
		joined()
	}
	if r.sync.gapAt == 0 && r.store.context.HasGaps() {
		r.sync.gapAt = r.now
	}
	r.goOn()
}

// tickSync offers digests in turn, asks again for answers that did not come and
// gives up pulls that went silent.
func (r *Replica) tickSync() {
	s := &r.sync
	for _, peer := range slices.Sorted(maps.Keys(s.pulls)) {
		r.tickPull(peer, s.pulls[peer])
	}
	r.goOn()
	r.tickDebts()
	if s.gapAt != 0 && r.now >= s.gapAt+gapPatience {
		s.gapAt = 0
		if r.store.context.HasGaps() {
			s.digest = r.now
		}
	}
	if r.cfg.Sparing && s.token != r.store.token {
		s.digest = min(s.digest, r.now+digestEvery)
	}
	var peers []p2p.PeerID
	if s.offer || r.now >= s.digest || !r.peers.Speaks(s.partner) { // listing them at every step is dear in a large cluster
		if peers = r.peers.Partners(); len(peers) == 0 {
			return
		}
		s.partner = peers[0]
	}
	switch {
	case s.offer:
		s.offer = false
		for _, peer := range peers {
			r.send(peer, kindDigest, r.digestFor(false))
		}
	case r.now >= s.digest:
		s.turn++
		digest := r.digestFor(false)
		r.send(peers[s.turn%len(peers)], kindDigest, digest)
		s.digest = r.now + s.apart(digestEvery)*s.stretch(digest, len(peers), r.cfg.Sparing)
		s.token = r.store.token
	}
	if s.gapAt != 0 {
		r.wake(s.gapAt + gapPatience)
	}
	r.wake(s.digest)
}
