package node

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/traffic"
	"holon/node/network"
	"holon/p2p"
)

// batch is what several Readies ask for, to be made durable by one sync.
type batch struct {
	persist []crdt.KV
	guards  []core.Guard
	changed []core.Change
	derived []core.Derived
	carry   *network.Update
	view    *core.View
	why     []core.Explanation
	members []p2p.Member
	acks    []core.Ack
	send    []core.Envelope
	run     []core.Order
	hooks   []core.Hook
	copies  []core.CopyOrder
	moves   []core.Relocation
	backups []core.BackupOrder
	facts   []core.Fact
	disks   []disk.Order
	confirm []crdt.Dot // the writes of the batch, if a client waits for other nodes to have them

	expendable []core.KeptVolume
	unadmitted []core.Unadmitted
	spreads    bool
}

// batchPersistMax bounds what piles up while a disk does not answer.
const batchPersistMax = 4096

func (b *batch) add(r core.Ready) {
	b.persist = append(b.persist, r.Persist...)
	b.guards, b.spreads = append(b.guards, r.Guards...), b.spreads || r.Spreads
	b.changed = append(b.changed, r.Changed...)
	b.derived = append(b.derived, r.Derived...)
	b.carry = traffic.Merge(b.carry, r.Services)
	if r.View != nil {
		b.view = r.View
	}
	if r.Disks != nil {
		b.disks = r.Disks
	}
	if r.Expendable != nil {
		b.expendable = r.Expendable
	}
	if r.Unadmitted != nil {
		b.unadmitted = r.Unadmitted
	}
	b.why = append(b.why, r.Explained...)
	if r.Members != nil {
		b.members = r.Members
	}
	b.acks = append(b.acks, r.Acks...)
	for _, e := range r.Send {
		if !e.Early {
			b.send = append(b.send, e)
		}
	}
	b.run = append(b.run, r.Run...)
	b.hooks = append(b.hooks, r.Hook...)
	b.copies = append(b.copies, r.Copies...)
	b.moves = append(b.moves, r.Relocate...)
	b.backups = append(b.backups, r.Backups...)
	b.facts = append(b.facts, r.Facts...)
}

func (b *batch) empty() bool {
	return !b.spreads && len(b.persist)+len(b.guards)+len(b.changed)+len(b.derived)+len(b.acks)+len(b.send)+len(b.run)+len(b.hooks)+len(b.copies)+len(b.moves)+len(b.backups)+len(b.facts) == 0 && b.view == nil && b.members == nil && b.carry == nil && b.expendable == nil && b.disks == nil && b.unadmitted == nil
}

// diskState says whether the store takes writes. While it does not, nothing is
// acknowledged and no new write is taken; liveness goes on.
type diskState struct {
	failing atomic.Pointer[string] // the error of the last commit
	sick    atomic.Pointer[string] // the verdict of the health watch
}

// failure says why the store takes no writes; empty if it does.
func (d *diskState) failure() string {
	if why := cmp.Or(d.failing.Load(), d.sick.Load()); why != nil {
		return *why
	}
	return ""
}

// admits reports whether an event may be stepped now.
func (d *diskState) admits(ev core.Event, pending *batch) bool {
	if d.failure() == "" {
		return true
	}
	if received, ok := ev.(core.Received); ok {
		return len(pending.persist) < batchPersistMax || core.IsLiveness(received.Frame)
	}
	return true
}

// commit makes batches durable, in order, and lets out what waits for that.
func (n *Node) commit(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case n.idle <- struct{}{}:
		}
		select {
		case <-ctx.Done():
			return
		case b := <-n.commits:
			if n.tellGuards(b.guards, false); !n.persist(ctx, b) {
				return
			}
			n.release(ctx, b)
		}
	}
}

// Pace of retries on a disk that fails.
const (
	diskRetryFirst = 200 * time.Millisecond
	diskRetryMax   = 5 * time.Second
)

// persist writes a batch, for as long as it takes: nothing after it may happen
// before it. Those who wait for an answer get one at once if the disk fails.
func (n *Node) persist(ctx context.Context, b batch) bool {
	if len(b.persist) == 0 {
		return true
	}
	wait := diskRetryFirst
	reshow := func() {}
	for {
		began := n.now()
		n.health.Data.Waiting("commit", true)
		err := n.host.TimeSync(n.now, func() error { return datadir.CommitParts(n.cfg.Store, &b.persist) })
		n.health.Data.Waiting("commit", false)
		n.monitor.Metrics.CountCommit(len(b.changed), n.now()-began, err)
		if err == nil {
			reshow()
			if n.disk.failing.Swap(nil) != nil {
				n.log.Info("the disk accepts writes again")
				n.host.Poke()
			}
			return true
		}
		text := err.Error()
		if n.disk.failing.Swap(&text) == nil {
			n.log.Error("this node cannot store anything and accepts no writes", "error", err)
			n.host.Poke()
			reshow = n.showDiskFailure(text)
		}
		n.asks.failAll(fmt.Errorf("%w: %v", errNotDurable, err))
		n.volume.Reserve.MakeRoom(ctx, b.expendable)
		select {
		case <-ctx.Done():
			return false
		case <-time.After(wait):
			wait = min(2*wait, diskRetryMax)
		}
	}
}

// showDiskFailure makes this node's own API show it as not Ready, as its peers
// see it by its status: what the core derives waits behind the batch that cannot
// be written. again shows what was shown before; until then nothing else is.
func (n *Node) showDiskFailure(text string) (again func()) {
	key := cache.Key{Resource: state.Nodes, Name: n.cfg.Identity.Name}
	before, ok := n.cfg.Cache.Get(key)
	if !ok {
		return func() {}
	}
	show := func(value map[string]any) {
		if err := n.cfg.Cache.Apply([]cache.Object{{Key: key, Token: before.Token, Source: cache.Decoded(value)}}, nil); err != nil {
			n.log.Error("cannot reserve resourceVersions", "error", err)
		}
	}
	show(state.WithDiskFailure(before.Value(), text, time.Now()))
	return func() { show(before.Value()) }
}

// release lets out what a durable batch brought: first to peers, because they only
// begin with it now, then to readers here, then to askers, then to the runtime.
func (n *Node) release(ctx context.Context, b batch) {
	n.tellGuards(b.guards, true)
	if b.members != nil {
		n.mesh.SetMembers(b.members)
		if err := datadir.Remember(n.cfg.DataDir, b.members); err != nil {
			n.log.Warn("cannot save the list of known members", "file", KnownFile, "error", err)
		}
	}
	var receipts []core.Envelope
	for _, e := range b.send {
		if _, is := core.ReceiptIn(e.Frame); is {
			receipts = append(receipts, e)
		} else {
			n.send(e)
		}
	}
	round := n.receipts.Ask(b.confirm)
	n.volume.Disks.Order(b.disks)
	n.monitor.Explainer.NoteMembers(b.view)
	before := n.cfg.Cache.Now()
	n.projection.Apply(b.changed, b.derived)
	n.held.release(n.traffic.Carrier)
	if b.view != nil {
		n.view.Store(b.view)
		n.noteEviction(b.view)
	}
	n.monitor.Explainer.NoteBatch(b.why, b.changed, b.view != nil, before)
	n.volume.Reserve.Stored(b.expendable)
	for _, e := range receipts {
		n.send(e)
	}
	n.asks.answer(b.acks, round)
	n.templates.offer(b.unadmitted)
	for _, o := range b.run {
		n.pods.Worker.Execute(ctx, o)
	}
	for _, h := range b.hooks {
		n.pods.Worker.Hook(ctx, h)
	}
	for _, o := range b.copies {
		n.snapshot.Order(o)
	}
	for _, o := range b.moves {
		n.volume.Mover.Order(ctx, o)
	}
	for _, o := range b.backups {
		n.backup.Saver.Order(ctx, o)
	}
	for _, f := range b.facts {
		if n.events.Record(f); f.Reason == state.MergedReason {
			n.merged.Note(f.About)
		}
	}
}
