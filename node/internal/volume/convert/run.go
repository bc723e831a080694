package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
	"holon/node/internal/volume/rebind"
	"holon/node/internal/volume/tree"
)

const (
	// staged is the name of the copy while it is made.
	staged = "conversion"
	// stopMax is how long pods may take to stop before the conversion is given up.
	stopMax      = 15 * time.Minute
	stopPoll     = 100 * time.Millisecond
	releasePause = time.Second
)

var errCancelled = errors.New("it was cancelled")

// Run discards what an earlier daemon has left, and then makes the conversions that are asked for.
func (c *Converter) Run(ctx context.Context) {
	for c.discard(ctx); ; {
		select {
		case <-ctx.Done():
			return
		case j := <-c.next:
			c.run(ctx, j)
		}
	}
}

func (c *Converter) discard(ctx context.Context) {
	if err := c.cfg.Store.Discard(ctx, staged); err != nil {
		c.cfg.Log.Warn("cannot remove an unfinished conversion; the next start tries again", "error", err)
	}
}

func (c *Converter) update(j *job, change func(*holonv1.VolumeConversion)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&j.status)
}

func (c *Converter) enter(j *job, phase string) {
	c.update(j, func(s *holonv1.VolumeConversion) { s.Phase, s.DoneBytes = phase, 0 })
}

func (c *Converter) run(ctx context.Context, j *job) {
	defer j.cancel()
	work, what := c.convert, "conversion"
	if j.op.Repairs {
		work, what = c.repair, "repair"
	}
	volume, err := work(ctx, j)
	c.release(ctx, j)
	if err != nil {
		c.cfg.Record(core.Fact{Warning: true, About: j.op.Claim, Reason: "VolumeConversionFailed", Message: "its " + what + " has ended: " + words(err)})
	}
	c.update(j, func(s *holonv1.VolumeConversion) {
		if s.Phase, s.Volume = holonv1.ConversionDone, volume; err != nil {
			s.Phase, s.Message = holonv1.ConversionFailed, words(err)
		}
	})
}

// release discards the staged copy, and lets the pods run. The core takes no request while the disk is full, which that copy may have caused.
func (c *Converter) release(ctx context.Context, j *job) {
	for {
		_, err := c.cfg.Ask(ctx, core.EndConversion{Claim: j.op.Claim})
		if c.discard(ctx); err == nil || !host.Sleep(ctx, releasePause) {
			return
		}
	}
}

func (c *Converter) convert(ctx context.Context, j *job) (string, error) {
	if err := c.stage(ctx, j); err != nil {
		return "", err
	}
	c.enter(j, holonv1.ConversionBinding)
	r := rebind.Request{Claim: j.op.Claim, UID: j.op.UID, Converts: j.op.Converts, Reason: "VolumeConverted", Why: j.status.Class}
	bound, err := c.cfg.Binder.Bind(ctx, r, func(name string) error { return c.cfg.Store.Commit(ctx, staged, name) })
	return bound.Volume, err
}

// stage copies the files while the pods run, stops those, and copies what has changed.
func (c *Converter) stage(ctx context.Context, j *job) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(j.cancelled, func() { cancel(errCancelled) })()
	from, err := c.cfg.Store.Locate(ctx, j.op.Converts.Volume)
	if err != nil {
		return err
	}
	to, err := c.cfg.Store.Stage(ctx, staged)
	if err != nil {
		return err
	}
	near, far := net.Pipe()
	var receiving sync.WaitGroup
	defer receiving.Wait()
	defer near.Close()
	defer context.AfterFunc(ctx, func() { near.Close() })()
	receiving.Go(func() {
		defer far.Close()
		_ = tree.Receive(ctx, far, to) // it tells the sender what has failed
	})
	sender := tree.NewSender(near, from, c.cfg.Scratch)
	defer sender.Close()
	report := func(p tree.Progress) { c.update(j, func(s *holonv1.VolumeConversion) { s.DoneBytes = p.Bytes }) }
	if _, err := sender.Pass(ctx, report); err != nil {
		return cmp.Or(context.Cause(ctx), fmt.Errorf("cannot copy its files: %w", err))
	}
	c.enter(j, holonv1.ConversionStopping)
	if err := c.stopPods(ctx, j.op); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	c.enter(j, holonv1.ConversionFinishing)
	if _, err := sender.Finish(ctx, report); err != nil {
		return cmp.Or(context.Cause(ctx), fmt.Errorf("cannot copy its files: %w", err))
	}
	if j.cancelled.Err() != nil {
		return errCancelled
	}
	return nil
}

func (c *Converter) stopPods(ctx context.Context, op core.ConvertVolume) error {
	op.Stop = true
	for since := time.Now(); time.Since(since) < stopMax; {
		ack, err := c.cfg.Ask(ctx, op)
		if errors.Is(err, core.ErrNotFound) {
			return errors.New("the claim was deleted")
		} else if err != nil || ack.Converting.Stopped {
			return object.EvictionError(err)
		}
		if !host.Sleep(ctx, stopPoll) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("its pods have not stopped after %v", stopMax)
}
