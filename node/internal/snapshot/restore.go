package snapshot

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/seal"
	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/security/keys"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
)

// Restorer fills an empty store with the first state of a new cluster: the objects
// that users had in another one, created anew. It drives a core that has no mesh,
// so everything is written as a node writes it, under dots and UIDs of its own.
// Nothing of what the old cluster wrote is taken over as it is, so nothing of it
// can ever be joined with what its old nodes hold.
type Restorer struct {
	store datadir.Store
	id    datadir.Identity
	core  *core.Core
	now   core.Instant
	asked uint64
	batch []core.Mutate
	bytes int
	// opens holds the data keys of the old cluster, seals the one of the new.
	opens keys.SecretKeys
	seals seal.Key
}

// Bounds of what one Step of a restore writes.
const (
	restoreObjects = 256
	restoreBytes   = 4 << 20
)

// NewRestorer begins to fill store for the node that id names; dir is its data
// directory, where the mark of the database goes. opens is the old cluster's: a
// Secret is sealed for its own UID, so it is opened and sealed anew.
func NewRestorer(store datadir.Store, dir string, id datadir.Identity, opens keys.SecretKeys) (*Restorer, error) {
	seals, err := keys.Newest(id.DataKeys)
	if err != nil {
		return nil, err
	}
	guarded, boot, err := datadir.Boot(store, dir, datadir.ThisMachine())
	if err != nil {
		return nil, err
	}
	r := &Restorer{opens: opens, seals: seals, store: guarded, id: id, now: host.BootTime()}
	r.core, err = core.New(core.Config{
		Node: id.Name, Peer: id.Peer(), Cluster: id.Cluster, ClusterKey: id.ClusterKey,
		Epoch: boot.Epoch, Replica: boot.Replica, Seed: boot.Seed, Passive: true,
	}, r.now, store.Load)
	return r, err
}

// Add creates the object that a record holds. It reports false for what a new
// cluster does not get: holon's own bookkeeping, nodes and their credentials, and what is deleted.
func (r *Restorer) Add(key state.Key, rec *crdt.Record) (bool, error) {
	create, err := r.recreate(key, rec)
	if err != nil || create == nil {
		return false, err
	}
	for path, value := range create.New {
		r.bytes += len(path) + len(value)
	}
	r.batch = append(r.batch, *create)
	if len(r.batch) < restoreObjects && r.bytes < restoreBytes {
		return true, nil
	}
	return true, r.flush()
}

// recreate is the write that makes a stored object again; nil if there is none.
func (r *Restorer) recreate(key state.Key, rec *crdt.Record) (*core.Mutate, error) {
	live := rec.Live()
	if live == nil || key.Internal() || state.OfMachines(key.Resource()) {
		return nil, nil
	}
	uid, err := object.NewUID()
	if err != nil {
		return nil, err
	}
	kind, registers := state.Builtin().OfObjects(key, live), object.Registers
	if kind.Custom {
		uid = r.successor(live.UID.String())
	}
	if kind.Custom || key.Resource() == state.Definitions { // nothing derives these statuses, and operators remember things there
		registers = object.RegistersWithStatus
	}
	create := &core.Mutate{Key: key, Create: true, NewUID: uid}
	if !kind.Shown() {
		create.New = liveRegisters(live)
		return create, nil
	}
	stored, _, err := state.DecodeObject(rec)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	opened, err := r.opens.Open(key, stored)
	if err != nil {
		return nil, err
	}
	create.New, err = registers(kind, object.WithCreation(r.reowned(opened)))
	if err == nil && key.Resource() == state.Secrets {
		create.New, err = state.SealRegisters(r.seals, key, uid, create.New)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return create, nil
}

// successor is the UID that a custom object gets. It follows from the old one, so that dependants need not wait for their owners.
func (r *Restorer) successor(uid string) crdt.UID {
	return state.DerivedUID("restored", r.id.Cluster, uid)
}

// reowned drops what names UIDs of the old cluster, and that the object was being deleted. Custom owners stay, under their new UIDs:
// an operator does not touch what it does not own.
func (r *Restorer) reowned(value map[string]any) map[string]any {
	out := object.Copy(value)
	meta, _ := out["metadata"].(map[string]any)
	meta = object.Copy(meta)
	var owners []any
	for _, ref := range object.List(meta["ownerReferences"]) {
		var owner state.Owner
		if state.Convert(ref, &owner) == nil && !state.Builtin().Knows(owner) {
			ref = object.Copy(ref)
			ref["uid"], owners = r.successor(owner.UID).String(), append(owners, ref)
		}
	}
	if meta["ownerReferences"] = owners; owners == nil {
		delete(meta, "ownerReferences")
	}
	delete(meta, "deletionTimestamp")
	delete(meta, "deletionGracePeriodSeconds")
	out["metadata"] = meta
	if spec, _ := out["spec"].(map[string]any); spec["claimRef"] != nil { // the claim has another UID now, and gets its volume by name
		spec = object.Copy(spec)
		ref, _ := spec["claimRef"].(map[string]any)
		ref = object.Copy(ref)
		delete(ref, "uid")
		spec["claimRef"], out["spec"] = ref, spec
	}
	return out
}

// liveRegisters are the present values of an object of a kind that this version
// does not know: a later one may.
func liveRegisters(o *crdt.Object) map[string][]byte {
	out := map[string][]byte{}
	for path, register := range o.Registers {
		if register.Value != nil && !strings.HasPrefix(path, "#") {
			out[path] = bytes.Clone(register.Value)
		}
	}
	return out
}

// Finish makes the node the first member, and with that the store one that `holon
// up` can start from.
func (r *Restorer) Finish() error {
	if err := r.flush(); err != nil {
		return err
	}
	first := core.FirstMember{Admit: core.Admit{Peer: r.id.Peer(), Name: r.id.Name, Chain: r.id.Chain}, Objects: object.Foundation(r.id.Cluster)}
	if err := r.ask(first); err != nil {
		return err
	}
	r.now += time.Minute // marks that may lag are due by then
	return r.step(core.Woke{}, nil)
}

func (r *Restorer) flush() error {
	batch := r.batch
	r.batch, r.bytes = nil, 0
	if len(batch) == 0 {
		return nil
	}
	return r.ask(core.Import{Objects: batch})
}

func (r *Restorer) ask(op core.Op) error {
	r.asked++
	var failed error
	err := r.step(core.Asked{ID: r.asked, Op: op}, &failed)
	if err != nil {
		return err
	}
	return failed
}

// step makes durable what a Step persists. What it would send, show or run is for
// the daemon that starts from this store.
func (r *Restorer) step(ev core.Event, failed *error) error {
	ready := r.core.Step(r.now, ev)
	if err := datadir.CommitParts(r.store, &ready.Persist); err != nil {
		return err
	}
	for _, ack := range ready.Acks {
		if failed != nil {
			*failed = ack.Err
		}
	}
	return nil
}
