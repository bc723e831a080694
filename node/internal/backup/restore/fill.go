package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
	"holon/node/internal/backup/restic"
	"holon/node/internal/volume/tree"
	"holon/runtime"
)

const (
	stagedPrefix = "restore-"
	// fillsMax bounds the volumes that are filled at once. The others are ordered again until it is their turn.
	fillsMax = 2
	// The core repeats an order every few seconds. When it has stopped, the pod is gone or has another backup.
	unwantedAfter = time.Minute
	tidyEvery     = 10 * time.Second
	// A failed fill rests for some times as long as it took. A disk that is too small would otherwise have
	// the node download most of the backup twice a minute.
	restFactor = 4
	restMax    = 30 * time.Minute
)

// A Filler carries out the orders that make a volume from a backup. The files go to a staged volume, which gets its
// name when all are on disk. An interrupted fill begins again, so it keeps nothing that has to survive a crash.
type Filler struct {
	cfg  Config
	wake chan struct{}

	mu    sync.Mutex
	fills map[string]*fill // by volume
}

type fill struct {
	from        valid.BackupRef
	run         runtime.RunID // that asked last
	asked       time.Time
	cancel      context.CancelFunc // nil until it has begun
	done, total atomic.Int64
	ended       bool
	err         error
	told        bool // the core has heard of err
	restUntil   time.Time
}

// NewFiller returns a Filler. It fills volumes once it runs.
func NewFiller(cfg Config) *Filler {
	return &Filler{cfg: cfg, wake: make(chan struct{}, 1), fills: map[string]*fill{}}
}

// Fill begins to fill a volume, or says how far that is. It fails with runtime.Pulling until the volume exists.
func (f *Filler) Fill(o core.Order) error {
	_, namespace, claim := o.Fill.Claim.Split()
	failure := func(kind runtime.Kind, err error) error {
		return &runtime.Error{Kind: kind, Op: "restore claim " + claim + " on " + f.cfg.Node, Err: err}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	job := f.fills[o.Volume]
	if job == nil || job.told && time.Now().After(job.restUntil) {
		from, waits, err := f.resolve(namespace, o.Fill.Origin)
		switch {
		case err != nil:
			return failure(runtime.Failed, err)
		case waits != "":
			return failure(runtime.Pulling, errors.New(waits))
		}
		job = &fill{from: from}
		f.fills[o.Volume] = job
		f.poke()
	}
	job.run, job.asked = o.Run, time.Now()
	switch {
	case job.cancel == nil:
		return failure(runtime.Pulling, fmt.Errorf("claim %s waits for its turn to be restored", claim))
	case !job.ended:
		return failure(runtime.Pulling, errors.New(state.RestoreProgress(claim, job.done.Load(), job.total.Load())))
	}
	if job.err != nil {
		job.told = true
		return failure(runtime.Failed, job.err)
	}
	delete(f.fills, o.Volume)
	return nil
}

// resolve finds the backup that a source stands for, or says what that waits for.
func (f *Filler) resolve(namespace string, source state.Origin) (ref valid.BackupRef, waits string, err error) {
	if source.Backup != "" {
		ref, err = valid.ParseBackupRef(source.Backup)
		return ref, "", err
	}
	s, err := typed[state.VolumeSnapshot](f.cfg.Cache, state.VolumeSnapshots, namespace, source.Snapshot)
	switch {
	case err != nil:
		return ref, "", err
	case s == nil:
		return ref, fmt.Sprintf("waiting for the VolumeSnapshot %s, which does not exist", source.Snapshot), nil
	case s.Status.Error != nil:
		return ref, "", fmt.Errorf("the VolumeSnapshot %s cannot be used: %s", source.Snapshot, s.Status.Error.Message)
	case !s.Status.ReadyToUse || s.Status.Backup == nil:
		return ref, fmt.Sprintf("waiting for the VolumeSnapshot %s to be ready", source.Snapshot), nil
	}
	return refOf(s.Status.Backup, namespace, s.Spec.Source.Claim), "", nil
}

func (f *Filler) poke() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// Run fills volumes until ctx ends, and then waits for its goroutines.
func (f *Filler) Run(ctx context.Context) {
	var group sync.WaitGroup
	defer group.Wait()
	tick := time.NewTicker(tidyEvery)
	defer tick.Stop()
	for tidied := false; ; {
		if !tidied {
			tidied = f.tidy(ctx)
		}
		f.schedule(ctx, &group)
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
		case <-tick.C:
		}
	}
}

// tidy discards what a crash has left half filled.
func (f *Filler) tidy(ctx context.Context) bool {
	staged, err := f.cfg.Store.Staged(ctx)
	for _, name := range staged {
		volume, ours := strings.CutPrefix(name, stagedPrefix)
		f.mu.Lock()
		begun := f.fills[volume] != nil && f.fills[volume].cancel != nil // only this goroutine begins one
		f.mu.Unlock()
		if ours && !begun {
			err = errors.Join(err, f.cfg.Store.Discard(ctx, name))
		}
	}
	return err == nil
}

// schedule ends the fills that nobody wants, and begins as many as may run.
func (f *Filler) schedule(ctx context.Context, group *sync.WaitGroup) {
	f.mu.Lock()
	defer f.mu.Unlock()
	running := 0
	for volume, job := range f.fills {
		unwanted := time.Since(job.asked) > unwantedAfter
		switch {
		case job.cancel != nil && !job.ended:
			if running++; unwanted {
				job.cancel()
			}
		case unwanted:
			delete(f.fills, volume)
		}
	}
	for volume, job := range f.fills {
		if job.cancel != nil || running >= fillsMax {
			continue
		}
		running++
		ctx, cancel := context.WithCancel(ctx)
		job.cancel = cancel
		group.Go(func() {
			defer cancel()
			began := time.Now()
			err := f.write(ctx, volume, job)
			f.mu.Lock()
			job.ended, job.err, job.restUntil = true, err, time.Now().Add(min(restFactor*time.Since(began), restMax))
			run := job.run
			f.mu.Unlock()
			f.cfg.Offer(core.Arrived{Run: run}) // a hint: without it the run is ordered again a little later
			f.poke()
		})
	}
}

func (f *Filler) write(ctx context.Context, volume string, job *fill) error {
	store, staged, began := f.cfg.Store, stagedPrefix+volume, time.Now()
	if all, _ := store.List(ctx); slices.Contains(all, volume) { // for another pod of the claim
		return nil
	}
	err := f.cfg.withBackup(ctx, job.from, func(r *restic.Repository, backup restic.Snapshot) error {
		job.total.Store(backup.Bytes)
		if err := store.Discard(ctx, staged); err != nil {
			return err
		}
		dir, err := store.Stage(ctx, staged)
		if err == nil {
			_, err = r.Restore(ctx, backup.ID, dir, restic.RestoreOptions{Progress: func(p restic.Progress) { job.done.Store(p.Bytes) }})
		}
		if err == nil {
			err = store.Commit(ctx, staged, volume)
		}
		return errors.Join(err, store.Discard(context.WithoutCancel(ctx), staged))
	})
	switch {
	case errors.Is(err, tree.ErrFull) || errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("the disk is too full for its %d MiB; make room there, or have the pod run elsewhere with 'holon drain %s'", job.total.Load()>>20+1, f.cfg.Node)
	case err == nil:
		f.cfg.Log.Info("volume restored", "volume", volume, "backup", job.from.String(), "bytes", job.total.Load(), "took", time.Since(began))
	}
	return err
}
