package replica

import (
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
)

// Pace of purging.
const (
	floorEvery  = time.Minute        // between two advances by this node
	floorRank   = 5 * time.Second    // by so much later than the node before it in order
	absentAfter = 7 * 24 * time.Hour // unheard for so long, a member does not count
)

// floors is when tombstones may go. The floor is joined from the peers and taken
// only where the context covers it (I3), so a node never purges what it may not
// have heard of, and whoever is behind a peer's floor goes the stale path first
// (stale.go).
type floors struct {
	floor crdt.Floor
	id    crdt.FloorID
	// ahead is what was heard of peers' floors and is not covered here yet, by who said it.
	ahead map[p2p.PeerID]crdt.Floor
	// heard is the contiguous context that each peer was last known to have.
	heard map[p2p.PeerID]heardContext
	next  Instant // when the floor may be advanced next
}

type heardContext struct {
	contiguous crdt.Floor
	at         Instant
}

func newFloors() floors {
	f := floors{heard: map[p2p.PeerID]heardContext{}, ahead: map[p2p.PeerID]crdt.Floor{}}
	f.set(nil)
	return f
}

func (f *floors) set(floor crdt.Floor) { f.floor, f.id = floor, floor.ID() }

// purgeable is I3 for one dot.
func (r *Replica) purgeable(d crdt.Dot) bool { return r.floors.floor.Has(d) }

// takeFloor joins a floor if the context covers it, and purges what is under it.
func (r *Replica) takeFloor(theirs crdt.Floor) {
	f := &r.floors
	if f.floor.Covers(theirs) || !r.store.context.CoversFloor(theirs) {
		return
	}
	f.set(f.floor.Join(theirs))
	// The context first: the floor on disk must not be ahead of it.
	r.saveContext()
	r.persist(diskFloor, f.floor.Encode())
	r.count.FloorsTaken++
	for _, key := range slices.Sorted(maps.Keys(r.store.graves)) {
		r.purge(key)
	}
}

func (r *Replica) purge(key state.Key) {
	rec := r.store.record(key)
	left := rec.Purge(r.purgeable)
	if left == rec && !left.Spent(r.purgeable) {
		return
	}
	r.count.Purged += rec.Graves() - left.Graves()
	r.commit(key, left)
}

// heardFrom notes what a peer has.
func (r *Replica) heardFrom(peer p2p.PeerID, context *crdt.Context) {
	r.floors.heard[peer] = heardContext{context.Contiguous(), r.now}
	r.out.Heard = append(r.out.Heard, Heard{Peer: peer, Context: context})
}

// candidate is what every member that counts has: the floor may rise to it. False
// if one that counts was not heard since boot. Counting wrongly costs whoever did
// not count the stale path, and nothing else.
func (r *Replica) candidate() (crdt.Floor, bool) {
	low := r.store.context.Contiguous()
	for _, peer := range r.peers.Keepers() {
		h, ok := r.floors.heard[peer]
		if r.now-max(h.at, r.booted) > r.cfg.AbsentAfter {
			continue
		}
		if !ok {
			return nil, false
		}
		low = low.Meet(h.contiguous)
	}
	return low, true
}

// tickFloor advances the floor once in a while, if that lets a tombstone go.
// Nodes take turns by name, so that mostly one of them does it.
func (r *Replica) tickFloor() {
	f := &r.floors
	if len(r.store.graves) == 0 {
		return
	}
	if f.next == 0 {
		f.next = r.now + r.cfg.FloorEvery + time.Duration(r.peers.Turn())*min(floorRank, r.cfg.FloorEvery/4)
	}
	if r.now < f.next {
		r.wake(f.next)
		return
	}
	f.next = 0
	low, ok := r.candidate()
	if !ok {
		return
	}
	low = low.Join(f.floor)
	for _, key := range slices.Sorted(maps.Keys(r.store.graves)) {
		if rec := r.store.record(key); rec.Purge(low.Has) != rec || rec.Spent(low.Has) {
			r.takeFloor(low)
			for _, peer := range r.peers.InReach() {
				r.sendFloor(peer)
			}
			return
		}
	}
}

func (r *Replica) sendFloor(to p2p.PeerID) {
	r.send(to, kindFloor, floorBody{Floor: r.floors.floor.Encode()})
}

// receiveFloor takes a peer's floor, or pulls what this node lacks for it.
func (r *Replica) receiveFloor(from p2p.PeerID, body floorBody) error {
	floor, err := crdt.DecodeFloor(body.Floor)
	if err != nil {
		return err
	}
	if r.store.context.CoversFloor(floor) {
		r.takeFloor(floor)
	} else {
		r.floors.ahead[from] = r.floors.ahead[from].Join(floor)
		r.startPull(from)
	}
	return nil
}

// level reports whether this node has no deletion to learn of that it knows of. What was
// purged by one whose name somebody else bears, or who was evicted, may be known to nobody
// any more (seed 1058 of the histories).
func (r *Replica) level() bool {
	level := r.store.context.CoversFloor(r.floors.floor)
	for peer, floor := range r.floors.ahead {
		switch {
		case r.peers.Gone(peer) || r.store.context.CoversFloor(floor):
			delete(r.floors.ahead, peer)
		default:
			level = false
		}
	}
	return level
}
