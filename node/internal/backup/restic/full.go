package restic

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holon/node/internal/backup/target"
)

// A prune has to write before it can remove: a lock, an index, and copies of what it keeps. This file has its ways on
// a target that has no room for those.

// tightPackBytes is the size of the packs that a prune writes when there is no room for whole ones.
const tightPackBytes = 256 << 10

// lockForPrune takes the exclusive lock. If there is no room for it, it removes unused packs until there is.
//
// It looks for other locks and new snapshots before each removal. A backup could still begin between that look and the
// removal, but only if somebody else makes room for its lock at that moment.
func (r *Repository) lockForPrune(ctx context.Context) (l *lock, freed int64, err error) {
	if l, err = r.lock(ctx, true); !errors.Is(err, target.ErrFull) {
		return l, 0, err
	}
	full := err
	rd, snapshots, err := r.markUsed(ctx)
	if err != nil {
		return nil, 0, err
	}
	if len(snapshots) == 0 && !r.forgot.Load() {
		return nil, 0, full
	}
	_, _, unused := sortPacks(rd.index)
	for _, f := range slices.Concat(rd.index.unindexed, filesOf(unused)) {
		if err := r.undisturbed(ctx, snapshots); err != nil {
			return nil, freed, err
		}
		if err := r.target.Remove(ctx, fileName(dataDir, f.id)); err != nil {
			return nil, freed, err
		}
		freed += f.size
		if l, err = r.lock(ctx, true); !errors.Is(err, target.ErrFull) {
			return l, freed, err
		}
	}
	return nil, freed, full
}

// undisturbed fails if somebody holds a lock, or has added to the snapshots. In that order, since a backup unlocks last.
func (r *Repository) undisturbed(ctx context.Context, known []Snapshot) error {
	locks, err := r.list(ctx, locksDir)
	if err != nil {
		return err
	}
	wanted := &lock{repo: r, doc: lockFile{Exclusive: true, Hostname: r.host, Username: writerPrefix + r.writer}}
	for _, f := range locks {
		if _, err := wanted.judge(ctx, f, 0); err != nil {
			return err
		}
	}
	files, err := r.list(ctx, snapshotsDir)
	for _, f := range files {
		if !slices.ContainsFunc(known, func(s Snapshot) bool { return s.ID == f.id.String() }) {
			return fmt.Errorf("%w: a backup has been made meanwhile; try again", ErrLocked)
		}
	}
	return err
}

// repackTightly rewrites one pack after the other into small ones, so that each makes room for the next. The index
// lists packs that are gone until the end, which holon's readers and backups allow for.
func (p *pruner) repackTightly(ctx context.Context, keep, sparse []pack) error {
	x, done := p.reader.index, 0
	for _, from := range sparse {
		before := len(x.packs)
		p.packer = p.lock.repo.newPacker(x)
		p.packer.packBytes = tightPackBytes
		err := p.copyUsed(ctx, []pack{from})
		if err == nil {
			err = p.packer.writeIndex(ctx)
		}
		for _, written := range x.packs[before:] {
			p.freed -= written.size
		}
		if errors.Is(err, target.ErrFull) { // the next backup has better use for the room
			if err := p.removePacks(ctx, filesOf(x.packs[before:])); err != nil {
				return err
			}
			break
		}
		if err == nil {
			err = p.removePacks(ctx, filesOf([]pack{from}))
		}
		if err != nil {
			return err
		}
		keep, done = slices.Concat(keep, x.packs[before:]), done+1
	}
	if done == 0 {
		return nil
	}
	return p.replace(ctx, slices.Concat(keep, sparse[done:]), nil)
}
