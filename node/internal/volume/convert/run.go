package convert

import (
	"context"
	"errors"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/volume/localcopy"
	"holon/node/internal/volume/rebind"
)

// staged is the name of the copy while it is made.
const staged = "conversion"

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
	localcopy.Release(ctx, func() error {
		_, err := c.cfg.Ask(ctx, core.EndConversion{Claim: j.op.Claim})
		return err
	}, func() { c.discard(ctx) })
	if err != nil {
		c.cfg.Record(core.Fact{Warning: true, About: j.op.Claim, Reason: "VolumeConversionFailed", Message: "its " + what + " has ended: " + words(err)})
	}
	c.update(j, func(s *holonv1.VolumeConversion) {
		if s.Phase, s.Volume = holonv1.ConversionDone, volume; err != nil {
			s.Phase, s.Message = holonv1.ConversionFailed, words(err)
		}
	})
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
	err = localcopy.Copy{
		Pairs: []localcopy.Pair{{Name: "its files", From: from, To: to}}, Scratch: c.cfg.Scratch,
		Stop: func(ctx context.Context) error {
			c.enter(j, holonv1.ConversionStopping)
			return c.stopPods(ctx, j.op)
		},
		Report: func(last bool, bytes int64) {
			c.update(j, func(s *holonv1.VolumeConversion) {
				s.DoneBytes = bytes
				if last {
					s.Phase = holonv1.ConversionFinishing
				}
			})
		},
	}.Run(ctx)
	if j.cancelled.Err() != nil {
		return errCancelled
	}
	return err
}

func (c *Converter) stopPods(ctx context.Context, op core.ConvertVolume) error {
	op.Stop = true
	return localcopy.StopPods(ctx, func() (bool, error) {
		ack, err := c.cfg.Ask(ctx, op)
		if errors.Is(err, core.ErrNotFound) {
			return false, errors.New("the claim was deleted")
		}
		return err == nil && ack.Converting.Stopped, object.EvictionError(err)
	})
}
