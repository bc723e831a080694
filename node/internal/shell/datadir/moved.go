package datadir

import (
	"slices"

	"holon/crdt"
)

// diskMoved has the replica IDs of a database, the oldest first, between which nothing has happened to it but that its whole
// directory was copied or put into another machine. It counts only while the last of them is the present one.
const diskMoved = "n/moved"

// movesMax bounds the former IDs that are kept.
const movesMax = 8

// movedFrom lists the IDs before the present one.
func (d *onDisk) movedFrom() (ids []crdt.ReplicaID) {
	for text := range slices.Chunk(d.moved, len(d.replica)) {
		var id crdt.ReplicaID
		copy(id[:], text)
		ids = append(ids, id)
	}
	if len(ids) == 0 || ids[len(ids)-1] != d.replica {
		return nil
	}
	return ids[:len(ids)-1]
}

// noteMove adds the former ID of a start to MovedFrom, and returns the pair that stores that.
func (b *Start) noteMove(d *onDisk) crdt.KV {
	ids := append(d.movedFrom(), b.Former)
	b.MovedFrom = ids[max(len(ids)-movesMax, 0):]
	var text []byte
	for _, id := range b.MovedFrom {
		text = append(text, id[:]...)
	}
	return crdt.KV{Key: diskMoved, Value: append(text, b.Replica[:]...)}
}
