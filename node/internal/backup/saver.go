package backup

import (
	"context"
	"errors"
	"io"
	"sync"

	"holon/crdt/state"
	"holon/crdt/state/valid"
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
	Mounted       func(ctx context.Context, volume, dir string) error // fails if the disk of a user's volume is not
	Open          func(name string, spec *state.BackupTargetSpec) (*vault.Vault, error)
	Objects       func(context.Context, io.Writer) error // writes a snapshot of the cluster's state
	Keys          func() vault.Keys
	Tell          func(context.Context, core.Event) bool
}

// A Saver takes orders once it runs.
type Saver struct {
	cfg   SaverConfig
	queue chan core.BackupOrder
	meter meter
}

// A job is a backup that has not been closed.
type job struct {
	open   *session
	ctx    context.Context // ends when it is closed
	cancel context.CancelFunc
	idle   chan struct{} // closed when its last order is done; nil: it has had none
}

type queued struct {
	core.BackupOrder
	ctx context.Context // ends when its backup is closed
}

// queueMax only has to last until Run begins, which takes each order at once.
const queueMax = 16

// NewSaver returns a Saver.
func NewSaver(cfg SaverConfig) *Saver {
	return &Saver{cfg: cfg, queue: make(chan core.BackupOrder, queueMax)}
}

// Order queues an order for Run.
func (s *Saver) Order(ctx context.Context, o core.BackupOrder) {
	select {
	case s.queue <- o:
	case <-ctx.Done():
	}
}

// Run carries out the orders of each backup in turn, and those of different ones side by side. The core bounds their number.
// When it returns, no pod is left frozen by it.
func (s *Saver) Run(ctx context.Context) {
	var steps sync.WaitGroup
	var lastClose chan struct{} // a new backup waits for it, since that may still hold a lock in the same repository
	jobs := map[uint64]*job{}
	for {
		var o core.BackupOrder
		select {
		case <-ctx.Done():
			steps.Wait()
			for _, j := range jobs {
				j.open.close()
			}
			return
		case o = <-s.queue:
		}
		if o.Kind == core.ThawPods || o.Kind == core.HooksAfter { // these also come after the close, and need nothing that is open
			steps.Go(func() { s.answer(ctx, queued{o, ctx}, nil) })
			continue
		}
		j := jobs[o.Job]
		if j == nil {
			j = &job{open: &session{cfg: &s.cfg, meter: &s.meter}, idle: lastClose}
			j.ctx, j.cancel = context.WithCancel(ctx)
			jobs[o.Job] = j
		}
		before, done := j.idle, make(chan struct{})
		if j.idle = done; o.Kind == core.CloseBackup {
			j.cancel()
			delete(jobs, o.Job)
			lastClose = done
		}
		steps.Go(func() {
			defer close(done)
			if before != nil {
				<-before
			}
			if o.Kind == core.CloseBackup {
				j.open.close()
			} else {
				s.answer(ctx, queued{o, j.ctx}, j.open)
			}
		})
	}
}

func (s *Saver) answer(node context.Context, q queued, open *session) {
	if a := s.perform(node, q, open); node.Err() == nil {
		s.cfg.Tell(node, core.BackupStepped{Order: q.BackupOrder, BackupAnswer: a})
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
		if open.backup.Still = o.Mode != string(valid.BackupLive); len(o.Freeze) == 0 {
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
		err = open.list(q.ctx, o, &a)
	case core.ForgetBackups:
		err = open.forget(q.ctx, o)
	case core.ReadBackups:
		err = open.readBack(q.ctx, o, &a)
	}
	switch open.conclude(&a, err); {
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
