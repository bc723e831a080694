package node

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"holon/node/core"
	"holon/node/internal/agreement"
	"holon/node/internal/kube/route"
)

// asks remembers who waits for which Ack.
type asks struct {
	mu      sync.Mutex
	next    uint64
	waiting map[uint64]asker
}

type asker struct {
	answer   chan answer
	confirms bool // it waits for other nodes to have what it has written
}

type answer struct {
	core.Ack
	round *agreement.Round // of receipts for its batch; nil: there are none to wait for
}

// wantsReceipts is false for what the voters have chosen, which is on a majority of their disks.
func (a asker) wantsReceipts(ack *core.Ack) bool {
	return a.confirms && ack.Err == nil && ack.Agreement != core.Voted
}

// ask hands a request to the core and waits until it is durable here. A client's write also waits for the nodes in step.
func (n *Node) ask(ctx context.Context, op core.Op) (core.Ack, error) {
	if failing := n.disk.failure(); failing != "" {
		return core.Ack{}, fmt.Errorf("%w: %s", errNotDurable, failing)
	}
	write := route.WriteIn(ctx)
	id, answers, err := n.asks.open(write != nil && n.receipts.Wanted())
	if err != nil {
		return core.Ack{}, err
	}
	defer n.asks.drop(id)
	if !n.tell(ctx, core.Asked{ID: id, Op: op}) {
		return core.Ack{}, ctx.Err()
	}
	select {
	case a := <-answers:
		if a.round != nil && !a.round.Await(ctx) {
			write.Unconfirmed.Store(true)
		}
		return a.Ack, a.Err
	case <-ctx.Done():
		return core.Ack{}, ctx.Err()
	}
}

func (a *asks) open(confirms bool) (uint64, chan answer, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.waiting) >= asksMax {
		return 0, nil, errBusy
	}
	a.next++
	answers := make(chan answer, 1)
	a.waiting[a.next] = asker{answers, confirms}
	return a.next, answers, nil
}

func (a *asks) drop(id uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiting, id)
}

func (a *asks) wantReceipts(acks []core.Ack) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(acks, func(ack core.Ack) bool { return a.waiting[ack.ID].wantsReceipts(&ack) })
}

func (a *asks) answer(acks []core.Ack, round *agreement.Round) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, ack := range acks {
		if asker, waits := a.waiting[ack.ID]; waits && asker.wantsReceipts(&ack) {
			asker.answer <- answer{ack, round}
		} else if waits {
			asker.answer <- answer{Ack: ack}
		}
		delete(a.waiting, ack.ID)
	}
}

// failAll answers everybody who waits. Batches are stored in order, so one that fails also holds up all requests behind it.
func (a *asks) failAll(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, asker := range a.waiting {
		asker.answer <- answer{Ack: core.Ack{ID: id, Err: err}}
	}
	clear(a.waiting)
}
