package datadir

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"holon/crdt"
	"holon/node/core"
)

// Keys of the shell in the store; the core's begin with "r/" and "m/".
const (
	diskReplica = "n/replica"
	diskEpoch   = "n/epoch"
	diskRV      = "n/rv"     // resourceVersion counters below this may have been issued
	TokenPrefix = "n/token/" // + ID: deadline of a token that this node issued
	diskDB      = "n/db"     // names the database, in the mark too
	diskSeq     = "n/seq"    // counts the batches of this node
	// diskDamage is there while damaged pairs were set aside and the claims to
	// what was in them stand; the store writes it in the batch that sets one aside.
	diskDamage = "n/damage"
)

// Start is what a start of the daemon finds and makes in the store.
type Start struct {
	Replica crdt.ReplicaID
	Former  crdt.ReplicaID // the one before, if the database is in doubt
	Doubt   string         // why it is; empty: it is not
	Fresh   bool           // the database is new
	Epoch   uint64
	Seed    uint64
	// MovedFrom is core.Config.MovedFrom.
	MovedFrom []crdt.ReplicaID
}

// doubtEpochs is how far the boot counter jumps when the database may be an old
// copy: further than a node can have booted since it was made. Peers ignore what
// a node says under an epoch that they have seen the end of.
const doubtEpochs = 1 << 20

// Boot counts this boot and finds out whether the database is what the mark
// says that it is. A new database gets a replica ID, which names it whatever the
// node is called; one in doubt gets another. What it returns is the store to use
// from now on.
func Boot(s Store, dir string, machine Machine) (Store, Start, error) {
	on, err := readDisk(s)
	if err != nil {
		return nil, Start{}, err
	}
	m, found, err := readMark(dir)
	b, moved := Start{MovedFrom: on.movedFrom()}, false
	if on.used() {
		b.Doubt = on.doubt(&m, err)
	}
	if on.used() && b.Doubt == "" {
		b.Doubt = m.elsewhere(found, machine)
		moved = b.Doubt != ""
	}
	b.Fresh, b.Replica, b.Epoch = !on.used(), on.replica, max(on.epoch, m.Epoch)+1
	batch := []crdt.KV{}
	if b.Doubt != "" {
		b.Former, b.MovedFrom = on.replica, nil
		b.Epoch += doubtEpochs
		batch = append(core.Disown(), crdt.KV{Key: diskDamage})
	}
	if b.Doubt != "" || b.Fresh {
		var random [16]byte
		if err := errors.Join(randomly(b.Replica[:]), randomly(random[:])); err != nil {
			return nil, b, err
		}
		on.db = hex.EncodeToString(random[:])
		batch = append(batch, crdt.KV{Key: diskReplica, Value: b.Replica[:]}, crdt.KV{Key: diskDB, Value: []byte(on.db)})
	}
	if moved {
		batch = append(batch, b.noteMove(&on))
	}
	var random [8]byte
	if err := randomly(random[:]); err != nil {
		return nil, b, err
	}
	b.Seed = binary.BigEndian.Uint64(random[:])
	batch = append(batch, crdt.KV{Key: diskEpoch, Value: binary.BigEndian.AppendUint64(nil, b.Epoch)})

	// The mark first: after a crash between the two the database is new, or in
	// doubt again, or the same as before.
	g := &guard{Store: s, dir: dir, turn: make(chan struct{}, 1), seq: on.seq}
	err = errors.Join(sweep(dir), g.put(mark{DB: on.db, Replica: b.Replica, Epoch: b.Epoch, Committed: on.counter, Reserved: on.counter, Machine: machine, seq: on.seq}))
	if err == nil {
		err = g.Commit(batch)
	}
	if err != nil {
		return nil, b, fmt.Errorf("count this boot: %w", err)
	}
	return g, b, nil
}

func randomly(b []byte) error {
	_, err := rand.Read(b)
	return err
}
