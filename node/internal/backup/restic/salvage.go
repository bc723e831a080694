package restic

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// ForgetDamaged gives up what is beyond mending. It rebuilds the index from the packs, and then removes the snapshots that
// cannot be read or still lack data, also kept ones. It returns their IDs. It removes none unless a sound one remains.
func (r *Repository) ForgetDamaged(ctx context.Context) (forgotten []string, err error) {
	l, err := r.lock(ctx, true)
	if err != nil {
		return nil, err
	}
	defer l.unlock()
	files, err := r.list(ctx, snapshotsDir)
	if err != nil {
		return nil, err
	}
	snapshots, err := r.Snapshots(ctx)
	if err != nil && !errors.Is(err, ErrDamaged) {
		return nil, err
	}
	x, err := r.loadIndex(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.adoptUnindexed(ctx, x); err != nil {
		return nil, err
	}
	p := &pruner{reader: r.newReader(x, cacheForTrees), packer: r.newPacker(x), lock: l}
	if err := p.replace(ctx, x.packs, nil); err != nil {
		return nil, err
	}
	lacking, err := markSnapshots(ctx, p.reader, snapshots)
	if err != nil && !errors.Is(err, ErrDamaged) {
		return nil, err
	}
	if len(files) > 0 && len(lacking) == len(snapshots) {
		return nil, fmt.Errorf("%w, and nothing was removed, because no sound backup would be left; make one first", ErrDamaged)
	}
	for _, f := range files {
		name := f.id.String()
		i := slices.IndexFunc(snapshots, func(s Snapshot) bool { return s.ID == name })
		if i >= 0 && (!slices.Contains(lacking, name) || snapshots[i].Writer != r.writer) {
			continue
		}
		if err := p.remove(ctx, fileName(snapshotsDir, f.id)); err != nil {
			return forgotten, err
		}
		forgotten = append(forgotten, name)
	}
	return forgotten, nil
}
