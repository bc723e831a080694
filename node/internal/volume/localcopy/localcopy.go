// Package localcopy copies directories within one node while pods use them: once while those run, and once more when they have stopped.
// Conversions of volumes and the transfers of Compose projects differ only in where the copy goes, and in who makes it count.
package localcopy

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"holon/node/internal/shell/host"
	"holon/node/internal/volume/tree"
)

const (
	// stopMax is how long pods may take to stop.
	stopMax      = 15 * time.Minute
	stopPoll     = 100 * time.Millisecond
	releasePause = time.Second
)

// A Pair is a directory and its copy.
type Pair struct {
	Name     string // for errors
	From, To string
	Only     string // the one file of From that is copied; empty: all
}

// A Copy is some pairs that are to be complete at the same moment.
type Copy struct {
	Pairs   []Pair
	Scratch string // a directory on disk
	// Stop returns when nothing writes to the originals any more.
	Stop func(context.Context) error
	// Report is told how many bytes the first or the last pass has copied.
	Report func(last bool, bytes int64)
}

// Run returns nil when all copies are complete and on disk.
func (c Copy) Run(ctx context.Context) error {
	var receiving sync.WaitGroup
	defer receiving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	senders := make([]*tree.Sender, len(c.Pairs))
	for i, pair := range c.Pairs {
		near, far := net.Pipe()
		context.AfterFunc(ctx, func() { near.Close() })
		receiving.Go(func() {
			defer far.Close()
			_ = tree.Receive(ctx, far, pair.To) // it tells the sender what has failed
		})
		senders[i] = tree.NewSender(near, pair.From, c.Scratch)
		senders[i].Part = tree.Part{Only: pair.Only}
		defer senders[i].Close()
	}
	err := c.pass(ctx, senders, false)
	if err == nil {
		err = c.Stop(ctx)
	}
	if err == nil {
		err = c.pass(ctx, senders, true)
	}
	return cmp.Or(context.Cause(ctx), err)
}

func (c Copy) pass(ctx context.Context, senders []*tree.Sender, last bool) error {
	c.Report(last, 0)
	var before int64
	for i, sender := range senders {
		send := sender.Pass
		if last {
			send = sender.Finish
		}
		done, err := send(ctx, func(p tree.Progress) { c.Report(last, before+p.Bytes) })
		if err != nil {
			return fmt.Errorf("cannot copy %s: %w", c.Pairs[i].Name, err)
		}
		before += done.Bytes
	}
	return nil
}

// StopPods repeats a request to the core until that says that the pods have stopped.
func StopPods(ctx context.Context, ask func() (stopped bool, err error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stopMax, fmt.Errorf("its pods have not stopped after %v", stopMax))
	defer cancel()
	for {
		if stopped, err := ask(); stopped || err != nil {
			return err
		}
		if !host.Sleep(ctx, stopPoll) {
			return context.Cause(ctx)
		}
	}
}

// Release lets the pods run, and discards what is left of the copy. The core takes no request while the disk is full, which that copy
// may have caused, so it asks until the core does.
func Release(ctx context.Context, ask func() error, discard func()) {
	for {
		err := ask()
		discard()
		if err == nil || !host.Sleep(ctx, releasePause) {
			return
		}
	}
}
