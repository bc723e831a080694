package replica

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
)

// identity is the replica ID that this node writes under. One belongs to one
// database that was never rolled back, or dots would be issued twice (I4).
//
// A database that was rolled back, with nothing outside it to say so, is noticed
// by peers: only this node issues its dots and says which it never will, and each
// is on its disk before anybody hears of it. So whoever knows a dot of ours that
// our context lacks knows a life of this database that we have forgotten. Then
// the writes since we last agreed with a peer get a new replica ID.
type identity struct {
	replica crdt.ReplicaID
	// void: counters up to this one that are not in a record were lost in a crash
	// before anybody saw them. They are claimed only once a peer has been heard:
	// after a rollback they are those of writes that peers have.
	void uint64
	// last is the greatest counter that is issued and in a record.
	last uint64
	// booted is last at boot.
	booted uint64
	// met is last when a pull was completed last or a peer's store equalled ours, or
	// at the first boot since: up to there our writes are what peers take them for.
	// What is renamed although peers know it by its old name would come back to life
	// if they have purged it. A newcomer that this node has admitted since the boot knows
	// of it only what it was told, so it agrees with anything (seed 9231 of the histories).
	met uint64
	// marked says that met is on disk, because no peer was met since.
	marked bool
}

const diskReplica = "n/replica" // the shell reads it at boot

// loadIdentity claims the own writes that are on disk.
func (r *Replica) loadIdentity() {
	s := &r.store
	s.own.replica = r.cfg.ID
	if r.cfg.Doubt != "" {
		// What is missing here the old context would hide; a forgotten dot costs a
		// record that is sent again (I5).
		s.context = crdt.Context{}
		for _, e := range s.entries {
			s.context.AddVector(e.vector())
		}
		r.fact(true, "", "ReplicaRenewed",
			"the database is in doubt (%s): from now on this node writes under the ID %s instead of %s",
			r.cfg.Doubt, r.cfg.ID, r.cfg.Former)
	}
	s.own.last = s.dots.Last(s.own.replica)
	s.own.booted = s.own.last
	s.context.AddThrough(s.own.replica, s.own.last)
	if !s.own.marked || r.cfg.Doubt != "" {
		s.own.met, s.own.marked = s.own.last, true
		r.persist(diskMet, encodeNumber(s.own.met))
	}
	r.lowerFloor()
	s.own.void = s.high.Persisted().Counter
	if r.cfg.Ablate == ReplicaRule {
		s.context.AddThrough(s.own.replica, s.own.void)
	}
}

// claimVoid closes the gap that a crash left in the own counters.
func (r *Replica) claimVoid() {
	own := &r.store.own
	if own.void == 0 || r.sync.done == 0 && !r.peers.Alone() {
		return
	}
	if r.store.context.Through(own.replica) < own.void {
		r.store.context.AddThrough(own.replica, own.void)
		r.saveContext() // before anybody hears of it
	}
	own.void = 0
}

// meet notes that all a peer has is known, and that nothing contradicted our writes.
func (r *Replica) meet(peer p2p.PeerID) {
	own := &r.store.own
	r.sync.done++
	if by := r.peers.Admitted(peer); by.Replica == own.replica && by.Counter > own.booted {
		return
	}
	own.met = own.last
	if own.marked {
		own.marked = false
		r.persist(diskMet, nil)
	}
}

// suspectContext looks for own writes in a peer's context that are not here.
func (r *Replica) suspectContext(from p2p.PeerID, theirs *crdt.Context) {
	if !r.store.context.CoversReplica(theirs, r.store.own.replica) {
		r.fork(fmt.Sprintf("peer %s has writes of this node that are missing here", from))
	}
}

// suspectRecord looks for own writes in a record that are not here, or are
// different ones, and reports whether it found any.
func (r *Replica) suspectRecord(ours, theirs *crdt.Record) bool {
	own := r.store.own.replica
	last := crdt.Dot{Replica: own, Counter: theirs.Vector[own]}
	if last.Counter > 0 && !r.store.context.Has(last) {
		r.fork(fmt.Sprintf("a peer has write %d of this node, which is missing here", last.Counter))
		return true
	}
	// Above the floor nothing is purged, so a dot that is claimed and not in its record
	// was issued again, for another one (seed 3392 of the histories).
	if last.Counter > ours.Counter(own) && !r.floors.floor.Has(last) {
		r.fork(fmt.Sprintf("a peer has write %d of this node in another record", last.Counter))
		return true
	}
	if crdt.Forked(ours, theirs, own) {
		r.fork("a peer has a different write with the same ID as one of this node")
		return true
	}
	return false
}

// fork gives this node a new replica ID, and its writes since it last agreed with
// a peer with it.
func (r *Replica) fork(why string) {
	if r.cfg.Ablate == ReplicaRule {
		return
	}
	s := &r.store
	old, above := s.own.replica, s.own.met
	s.own.replica = nextReplica(r.cfg.Seed, old)
	r.persist(diskReplica, s.own.replica[:])
	r.count.Forks++
	r.fact(true, "", "ReplicaForked",
		"%s: this database was rolled back or copied; from now on its ID is %s instead of %s",
		why, s.own.replica, old)
	s.context.Forget(old)
	// What pulls were asked for, they were not told to send again.
	clear(r.sync.pulls)
	r.sync.waiting = nil
	// The counters go on, so those of the new ID up to the last one are all here or
	// never will be.
	s.context.AddThrough(s.own.replica, s.high.Counter())
	s.own.void, s.own.last = 0, s.high.Counter()
	moved := func(path string) string { return state.RenamedGeneration(path, old, s.own.replica) }
	for _, key := range s.keys() {
		if s.entries[key].vector()[old] > above {
			r.commit(key, s.record(key).Rename(old, s.own.replica, above, moved))
		}
		if e := s.entries[key]; e != nil {
			s.context.AddVector(e.vector())
		}
	}
	r.lowerFloor()
	r.saveContext()
	r.persist(diskFloor, r.floors.floor.Encode())
	r.sync.offer = true
}

// lowerFloor keeps I3 when the context has forgotten something.
func (r *Replica) lowerFloor() { r.floors.set(r.floors.floor.Meet(r.store.context.Contiguous())) }

func nextReplica(seed uint64, old crdt.ReplicaID) (next crdt.ReplicaID) {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(old[:], seed))
	copy(next[:], sum[:])
	return next
}

// ID is what this node writes under now.
func (r *Replica) ID() crdt.ReplicaID { return r.store.own.replica }
