package restic

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"

	"holon/node/internal/backup/target"
)

const (
	// A pack is rewritten when this share of it is unused.
	repackAt = 0.2
	// maxRepack bounds what one prune copies, and so the room that it needs.
	maxRepack = 1 << 30
	// Each backup adds an index file. They are merged when there are this many more than needed.
	spareIndexFiles = 16
)

// Prune removes the data that no snapshot needs, whoever wrote the snapshot,
// and returns by how much the packs have shrunk. It removes nothing from a
// damaged repository.
func (r *Repository) Prune(ctx context.Context) (freed int64, err error) {
	l, freed, err := r.lockForPrune(ctx)
	if err != nil {
		return freed, err
	}
	defer l.unlock()
	rd, snapshots, err := r.markUsed(ctx)
	if err != nil {
		return freed, err
	}
	p := &pruner{reader: rd, packer: r.newPacker(rd.index), lock: l, freed: freed}
	if err := p.removeTemporary(ctx); err != nil {
		return freed, err
	}
	// A lost directory of snapshots looks the same as an empty one.
	if len(snapshots) == 0 && !r.forgot.Load() {
		return 0, nil
	}
	// First what needs no room, since the target may be full.
	keep, sparse, unused := sortPacks(rd.index)
	x := rd.index
	if err := p.removePacks(ctx, x.unindexed); err != nil {
		return p.freed, err
	}
	if len(unused) > 0 || x.stale || len(x.files) > spareIndexFiles+x.count/blobsPerIndexFile {
		if err := p.replace(ctx, slices.Concat(keep, sparse), unused); err != nil {
			return p.freed, err
		}
	}
	if len(sparse) > 0 {
		err = p.repack(ctx, keep, sparse)
	}
	if errors.Is(err, ErrDamaged) {
		err = rd.examineSuspects(ctx, err)
	}
	return p.freed, err
}

// sortPacks tells the packs to keep, those to rewrite and those to remove apart.
func sortPacks(x *index) (keep, sparse, unused []pack) {
	type candidate struct {
		pack
		used int64
	}
	var candidates []candidate
	for _, p := range x.packs {
		var used, waste int64
		for i := range p.count {
			if b := x.at(p.first + i); b.used {
				used += int64(b.Length)
			} else {
				waste += int64(b.Length)
			}
		}
		switch _, damaged := x.noted[p.id]; {
		case used == 0:
			unused = append(unused, p)
		case damaged, float64(waste) >= repackAt*float64(used+waste):
			candidates = append(candidates, candidate{p, used})
		default:
			keep = append(keep, p)
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.used*b.size, b.used*a.size) })
	var copied int64
	for _, c := range candidates {
		if copied += c.used; copied <= maxRepack {
			sparse = append(sparse, c.pack)
		} else {
			keep = append(keep, c.pack)
		}
	}
	return keep, sparse, unused
}

type pruner struct {
	reader *reader
	packer *packer
	lock   *lock
	freed  int64
}

// remove deletes a file, if the lock still holds.
func (p *pruner) remove(ctx context.Context, name string) error {
	if err := p.lock.verify(ctx); err != nil {
		return err
	}
	return p.lock.repo.target.Remove(ctx, name)
}

func (p *pruner) removeTemporary(ctx context.Context) error {
	names := p.reader.index.temporary
	for _, dir := range []string{"", indexDir, snapshotsDir, keptDir, damagedDir} {
		entries, err := p.lock.repo.target.List(ctx, dir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if e.Temporary() {
				names = append(names, path.Join(dir, e.Name))
			}
		}
	}
	for _, name := range names {
		if err := p.remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (p *pruner) removePacks(ctx context.Context, packs []file) error {
	for _, f := range packs {
		if err := p.remove(ctx, fileName(dataDir, f.id)); err != nil {
			return err
		}
		p.freed += f.size
		if _, noted := p.reader.index.noted[f.id]; noted {
			if err := p.remove(ctx, fileName(damagedDir, f.id)); err != nil {
				return err
			}
		}
	}
	return nil
}

func filesOf(packs []pack) []file {
	files := make([]file, len(packs))
	for i, p := range packs {
		files[i] = file{id: p.id, size: p.size}
	}
	return files
}

// replace writes an index of the packs to keep, removes the former index, and then the packs to drop. Those go first if
// they are all that can make room for the index, and no snapshot needs them.
func (p *pruner) replace(ctx context.Context, keep, drop []pack) error {
	x := p.reader.index
	written, err := p.lock.repo.writeIndex(ctx, p.packer.z, x, keep)
	if errors.Is(err, target.ErrFull) && len(drop) > 0 && !slices.ContainsFunc(drop, x.uses) {
		if err := p.removePacks(ctx, filesOf(drop)); err != nil {
			return err
		}
		x.files = append(x.files, written...)
		return p.replace(ctx, keep, nil)
	}
	if err != nil {
		return err
	}
	for _, f := range x.files {
		if err := p.remove(ctx, fileName(indexDir, f.id)); err != nil {
			return err
		}
	}
	x.files = written
	return p.removePacks(ctx, filesOf(drop))
}

// repack copies the used blobs of the sparse packs into new ones.
func (p *pruner) repack(ctx context.Context, keep, sparse []pack) error {
	x := p.reader.index
	before := len(x.packs)
	err := p.copyUsed(ctx, sparse)
	p.freed -= p.packer.added
	if errors.Is(err, target.ErrFull) {
		if err := p.removePacks(ctx, filesOf(x.packs[before:])); err != nil {
			return err
		}
		return p.repackTightly(ctx, keep, sparse)
	}
	if err != nil {
		return err
	}
	return p.replace(ctx, slices.Concat(keep, x.packs[before:]), sparse)
}

func (p *pruner) copyUsed(ctx context.Context, packs []pack) error {
	for _, from := range packs {
		for _, b := range p.reader.index.blobsOf(from) {
			if !b.used {
				continue
			}
			content, err := p.reader.read(ctx, &b)
			if err == nil {
				err = p.reader.verify(content)
			}
			if err == nil {
				err = p.packer.add(ctx, content)
			}
			if err != nil {
				return err
			}
		}
	}
	return p.packer.writePacks(ctx)
}
