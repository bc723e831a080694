package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"holon/crdt"
	"holon/node/core"
)

// onDisk is what a database says of itself.
type onDisk struct {
	db      string
	replica crdt.ReplicaID
	epoch   uint64
	counter uint64 // reserved by the core
	seq     uint64
	damage  string // a pair that was set aside, and nobody has drawn the consequences
	moved   []byte // see diskMoved
}

// used says whether a node has had this database.
func (d *onDisk) used() bool {
	return d.replica != crdt.ReplicaID{} || d.db != "" || d.damage != ""
}

// readDisk reads what Boot wants to know. Damaged pairs are set aside by
// the store, which leaves a note of that.
func readDisk(s Store) (d onDisk, err error) {
	for _, prefix := range []string{"m/", "n/"} {
		for range 2 { // again, if there was damage: then with its note
			if err = s.Load(prefix, d.read); !Damaged(err) {
				break
			}
		}
		if err != nil {
			return d, err
		}
	}
	return d, nil
}

func (d *onDisk) read(key string, value []byte) error {
	switch {
	case key == diskReplica && len(value) == len(d.replica):
		copy(d.replica[:], value)
	case key == diskEpoch && len(value) == 8:
		d.epoch = binary.BigEndian.Uint64(value)
	case key == diskSeq && len(value) == 8:
		d.seq = binary.BigEndian.Uint64(value)
	case key == diskDB:
		d.db = string(value)
	case key == diskMoved:
		d.moved = slices.Clone(value)
	case key == diskDamage:
		d.damage = string(value)
	default:
		if counter, reserves := core.Reserved([]crdt.KV{{Key: key, Value: value}}); reserves {
			d.counter = counter
		}
	}
	return nil
}

// doubt says why a used database does not fit its mark, and so may lack what it once had; an empty string if it fits.
func (d *onDisk) doubt(m *mark, err error) string {
	switch {
	case d.damage != "":
		return fmt.Sprintf("damaged entries were set aside, such as %.100q", d.damage)
	case errors.Is(err, fs.ErrNotExist):
		return "its mark is missing (the file '" + MarkFile + "' next to '" + StateDir + "')"
	case err != nil:
		return fmt.Sprintf("its mark (the file '%s' next to '%s') cannot be read: %v", MarkFile, StateDir, err)
	case d.db != m.DB:
		return "its mark belongs to another database: one of the two was copied here"
	case d.counter < m.Committed || d.seq < m.seq:
		return "it is older than its mark says: an old copy of '" + StateDir + "' was put back, or the disk lost synced writes"
	case d.counter > m.Reserved:
		return "its mark is older than itself: an old copy of the mark was put back"
	}
	return ""
}

// elsewhere says why a whole data directory may be old, or one of two; an empty string if nothing speaks for that. It cannot see
// a copy that keeps the fileID of the mark, on the same machine, such as a snapshot of a disk that was put back: then the peers'
// contexts tell.
func (m *mark) elsewhere(found fileID, machine Machine) string {
	switch other := m.Machine.differs(machine); {
	case len(other) > 0:
		return fmt.Sprintf("it was last used on another machine (%s differs)", strings.Join(other, ", "))
	case m.differs(found):
		return "the data directory is a copy: its mark is not the file that was written"
	}
	return ""
}
