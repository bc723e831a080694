package backup

import (
	"context"
	"errors"
	"io"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/backup/target"
	"holon/node/internal/backup/vault"
	"holon/runtime"
)

// SaverConfig is what a Saver needs of its node.
type SaverConfig struct {
	Node, Cluster string
	DataDir       string
	DiskFree      func(dir string) (uint64, error)
	Runtime       runtime.Runtime
	Volumes       runtime.VolumeStore
	Open          func(name string, spec *state.BackupTargetSpec) (*vault.Vault, error)
	Objects       func(context.Context, io.Writer) error // writes a snapshot of the cluster's state
	DataKeys      func() [][]byte
	Tell          func(context.Context, core.Event) bool
}

// A Saver takes orders once it runs.
type Saver struct {
	cfg   SaverConfig
	queue chan queued
	meter meter

	// Of the backup that the last order was for. Only Order uses them.
	job    uint64
	ctx    context.Context
	cancel context.CancelFunc
}

type queued struct {
	core.BackupOrder
	ctx context.Context // ends when its backup is closed
}

// queueMax is the most that the core can have ordered and not heard of: the close of one backup, and a step and the close of the next.
const queueMax = 3

// NewSaver returns a Saver.
func NewSaver(cfg SaverConfig) *Saver { return &Saver{cfg: cfg, queue: make(chan queued, queueMax)} }

// Order queues an order for Run. It must not be called concurrently.
func (s *Saver) Order(ctx context.Context, o core.BackupOrder) {
	if o.Job != s.job {
		s.job = o.Job
		s.ctx, s.cancel = context.WithCancel(ctx)
	}
	if o.Kind == core.CloseBackup {
		s.cancel()
	}
	select {
	case s.queue <- queued{o, s.ctx}:
	case <-ctx.Done():
	}
}

// Run carries out the orders in turn. When it returns, no pod is left frozen by it.
func (s *Saver) Run(ctx context.Context) {
	open := &session{cfg: &s.cfg, meter: &s.meter}
	defer open.close()
	for {
		select {
		case <-ctx.Done():
			return
		case q := <-s.queue:
			if q.Kind == core.CloseBackup {
				open.close()
				continue
			}
			answer := s.perform(ctx, q, open)
			if ctx.Err() == nil {
				s.cfg.Tell(ctx, core.BackupStepped{Order: q.BackupOrder, BackupAnswer: answer})
			}
		}
	}
}

func (s *Saver) perform(node context.Context, q queued, open *session) (a core.BackupAnswer) {
	var err error
	switch o := &q.BackupOrder; o.Kind {
	case core.UploadBackup:
		err = open.upload(q.ctx, o)
	case core.HooksBefore:
		err = runHooks(q.ctx, s.cfg.Runtime, o.Hooks, "before", true)
	case core.HooksAfter:
		err = runHooks(node, s.cfg.Runtime, o.Hooks, "after", false)
	case core.CaptureBackup:
		if len(o.Freeze) == 0 {
			err = open.captureAtRest(q.ctx)
		} else {
			a.Frozen, err = whileFrozen(q.ctx, s.cfg.Runtime, o.Freeze, o.Limit, open.capture)
		}
	case core.ThawPods:
		err = thawAll(node, s.cfg.Runtime)
	case core.CommitBackup:
		a.Backup, err = open.commit(q.ctx, o)
	case core.SaveObjects:
		a.Backup, err = open.saveObjects(q.ctx, o)
	case core.ListBackups:
		a.Listed, err = open.list(q.ctx, o)
	case core.ForgetBackups:
		err = open.forget(q.ctx, o.IDs)
	}
	switch {
	case err == nil:
		return a
	case errors.Is(err, errTooSlow):
		a.Cause = core.FreezeTooSlow
	case errors.Is(err, errCannotFreeze):
		a.Cause = core.CannotFreeze
	case errors.Is(err, target.ErrFull):
		a.Cause = core.TargetFull
	}
	a.Failure = err.Error()
	return a
}
