package hostdata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
)

const (
	transferProtocol = "/holon/transfers/1"
	// patience is how long a transfer goes on without a word from its client.
	patience = 15 * time.Second
	// stopMax is how long pods may take to stop.
	stopMax = 15 * time.Minute
	poll    = 100 * time.Millisecond
)

var (
	errAbandoned = errors.New("its client has gone")
	errEnded     = errors.New("its client has ended it")
)

// transfers has the one that is under way, or was last.
type transfers struct {
	next chan *transfer
	mu   sync.Mutex // also for the status of each
	last *transfer
}

type transfer struct {
	holonv1.TransferRequest
	status holonv1.Transfer
	over   bool
	heard  chan holonv1.TransferRequest // what its client says
}

type transferAnswer struct {
	Transfer holonv1.Transfer `json:"transfer"`
	peers.Refusal
}

func (k *Keeper) transferCall() peers.Call[holonv1.TransferRequest, transferAnswer] {
	return peers.Call[holonv1.TransferRequest, transferAnswer]{Protocol: transferProtocol, Here: k.transfer, Timeout: askTimeout}
}

func (k *Keeper) transfer(_ context.Context, r holonv1.TransferRequest) (transferAnswer, error) {
	all := &k.transfers
	all.mu.Lock()
	defer all.mu.Unlock()
	switch t := all.last; {
	case t != nil && t.ID == r.ID:
		select {
		case <-t.heard: // a later word says all that an earlier one did
		default:
		}
		t.heard <- r
		return transferAnswer{Transfer: t.status}, nil
	case len(r.Copies) == 0 || len(r.Copies) > pathsMax:
		return transferAnswer{Refusal: peers.Stays("holon on " + k.cfg.Node + " does not know this transfer; it may have been restarted")}, nil
	case t != nil && !t.over:
		return transferAnswer{Refusal: peers.Stays(k.cfg.Node + " is moving other data, or still waits for an 'up' that was killed; try again in a moment")}, nil
	}
	all.last = &transfer{TransferRequest: r, status: holonv1.Transfer{Phase: holonv1.TransferCopying}, heard: make(chan holonv1.TransferRequest, 1)}
	all.next <- all.last
	return transferAnswer{Transfer: all.last.status}, nil
}

func (all *transfers) update(t *transfer, status holonv1.Transfer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	t.status = status
}

// Transfer makes the transfers that are asked for, one at a time.
func (k *Keeper) Transfer(ctx context.Context) {
	for k.discardStaged(ctx); ; {
		select {
		case <-ctx.Done():
			return
		case t := <-k.transfers.next:
			err := k.attend(ctx, t)
			k.transfers.mu.Lock()
			t.status, t.over = holonv1.Transfer{Phase: holonv1.TransferFailed, Message: err.Error()}, true
			k.transfers.mu.Unlock()
		}
	}
}

// attend runs a transfer for as long as its client is there, and returns why it is over.
func (k *Keeper) attend(node context.Context, t *transfer) error {
	ctx, end := context.WithCancelCause(node)
	finish := make(chan []string, 1)
	var listening sync.WaitGroup
	defer listening.Wait()
	defer end(nil)
	listening.Go(func() {
		for asked := false; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(patience):
				end(errAbandoned)
			case r := <-t.heard:
				if r.End {
					end(errEnded)
				} else if r.Finish && !asked {
					asked = true
					finish <- r.Hold
				}
			}
		}
	})
	err := k.carryOut(ctx, node, t, finish)
	return cmp.Or(context.Cause(ctx), err)
}

func (k *Keeper) carryOut(ctx, node context.Context, t *transfer, finish <-chan []string) error {
	var copiers []*copier
	defer func() {
		for _, c := range copiers {
			c.close()
		}
		k.discardStaged(node)
	}()
	for i, wanted := range t.Copies {
		c, err := k.newCopier(ctx, t.Namespace, wanted, i)
		if err != nil {
			return err
		}
		copiers = append(copiers, c)
	}
	if err := k.pass(ctx, t, holonv1.TransferCopying, copiers); err != nil {
		return err
	}
	k.transfers.update(t, holonv1.Transfer{Phase: holonv1.TransferCopied})
	var hold core.HoldClaims
	select {
	case <-ctx.Done():
		return ctx.Err()
	case claims := <-finish:
		for _, name := range claims {
			hold.Claims = append(hold.Claims, state.MakeKey(state.Claims, t.Namespace, name))
		}
	}
	k.transfers.update(t, holonv1.Transfer{Phase: holonv1.TransferStopping})
	defer k.release(node, hold)
	if err := k.stopPods(ctx, hold); err != nil {
		return err
	}
	if err := k.pass(ctx, t, holonv1.TransferFinishing, copiers); err != nil {
		return err
	}
	for _, c := range copiers {
		if err := c.commit(ctx); err != nil {
			return err
		}
	}
	k.transfers.update(t, holonv1.Transfer{Phase: holonv1.TransferDone})
	<-ctx.Done()
	return ctx.Err()
}

func (k *Keeper) pass(ctx context.Context, t *transfer, phase string, copiers []*copier) error {
	var before int64
	for _, c := range copiers {
		bytes, err := c.pass(ctx, phase == holonv1.TransferFinishing, func(bytes int64) {
			k.transfers.update(t, holonv1.Transfer{Phase: phase, Bytes: before + bytes})
		})
		if before += bytes; err != nil {
			return fmt.Errorf("cannot copy %s: %w", c.name, err)
		}
	}
	return nil
}

func (k *Keeper) stopPods(ctx context.Context, hold core.HoldClaims) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stopMax, fmt.Errorf("the containers have not stopped after %v", stopMax))
	defer cancel()
	for {
		if ack, err := k.cfg.Ask(ctx, hold); err != nil || ack.Stopped {
			return err
		}
		if !host.Sleep(ctx, poll) {
			return context.Cause(ctx)
		}
	}
}

// release lets the pods run. The core takes no request while the disk is full, so it asks until it does.
func (k *Keeper) release(ctx context.Context, hold core.HoldClaims) {
	for hold.Release = true; ; {
		if _, err := k.cfg.Ask(ctx, hold); err == nil || !host.Sleep(ctx, time.Second) {
			return
		}
	}
}
