package agreement

import (
	"context"
	"slices"
	"sync"
	"time"

	"holon/crdt"
	"holon/crdt/state/defaults"
	"holon/node/core"
	adoption "holon/node/internal/kube/defaults"
	"holon/node/internal/shell/feature"
	"holon/p2p"
)

// Receipts asks peers to confirm batches, and hears their answers. The ID of a question is the instant at which it was sent, so that
// even a late receipt tells how slow its sender is.
type Receipts struct {
	node     *feature.Node
	patience patience
	send     func(p2p.PeerID, []byte)
	adopted  adoption.Memo

	mu     sync.Mutex
	last   core.Instant // the highest ID so far
	paces  map[p2p.PeerID]pace
	rounds []*Round // that somebody may still wait for, oldest first
}

// Round is the receipts for one batch.
type Round struct {
	of     *Receipts
	frames int
	tally
	heard chan struct{} // closed and replaced with each receipt
}

// NewReceipts makes the part. edge says that the node has the profile for slow links.
func NewReceipts(n *feature.Node, edge bool, send func(p2p.PeerID, []byte)) *Receipts {
	r := &Receipts{node: n, patience: lanPatience, send: send, paces: map[p2p.PeerID]pace{}}
	if edge {
		r.patience = edgePatience
	}
	return r
}

// Wanted reports whether the cluster has adopted receipts.
func (r *Receipts) Wanted() bool {
	return r.adopted.Of(r.node.Cache.Now()).Has(defaults.ConfirmedWrites)
}

// AsksAll reports whether writers count on every member in reach, as they do in a small cluster.
func (r *Receipts) AsksAll() bool {
	_, others := confirmers(r.node.View(), r.node.Name)
	return others < allAskedMax && r.Wanted()
}

// Ask sends the questions for writes that were just spread. The result is nil if there are none, or if this node is the only member.
func (r *Receipts) Ask(writes []crdt.Dot) *Round {
	if len(writes) == 0 {
		return nil
	}
	asked, others := confirmers(r.node.View(), r.node.Name)
	if others == 0 {
		return nil
	}
	frames, round := r.open(writes, asked)
	for _, m := range asked {
		for _, frame := range frames {
			r.send(m.Peer, frame)
		}
	}
	return round
}

func (r *Receipts) open(writes []crdt.Dot, asked []*core.MemberView) ([][]byte, *Round) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := max(r.node.Now(), r.last+1)
	frames := core.ConfirmFrames(uint64(now), writes)
	r.last = now + core.Instant(len(frames)-1)
	round := &Round{of: r, frames: len(frames), tally: tally{sent: now}, heard: make(chan struct{})}
	paces := make(map[p2p.PeerID]pace, len(asked))
	for _, m := range asked {
		paces[m.Peer] = r.paces[m.Peer].ask(now, m)
		round.waits = append(round.waits, wait{m.Peer, len(frames), paces[m.Peer].lag(now)})
	}
	r.paces = paces
	r.rounds = append(slices.DeleteFunc(r.rounds, func(old *Round) bool { return old.until(r.patience) <= now }), round)
	return frames, round
}

// Received takes a receipt. It does not block.
func (r *Receipts) Received(from p2p.PeerID, id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	sent := core.Instant(id)
	p, asked := r.paces[from]
	if !asked || sent <= 0 || sent > r.last {
		return
	}
	r.paces[from] = pace{took: r.node.Now() - sent, asked: p.asked}
	for _, round := range r.rounds {
		if sent >= round.sent && sent < round.sent+core.Instant(round.frames) {
			round.hear(from)
			close(round.heard)
			round.heard = make(chan struct{})
		}
	}
}

// Await waits for the receipts, and reports whether another node has the batch.
func (round *Round) Await(ctx context.Context) bool {
	r := round.of
	for {
		r.mu.Lock()
		left, confirmed, heard := round.until(r.patience)-r.node.Now(), round.confirmed, round.heard
		r.mu.Unlock()
		if left <= 0 || ctx.Err() != nil {
			return confirmed
		}
		select {
		case <-heard:
		case <-time.After(left):
		case <-ctx.Done():
		}
	}
}
