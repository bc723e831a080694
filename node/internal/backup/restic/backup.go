package restic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"holon/node/internal/volume/tree"
)

// BackupOptions are all optional.
type BackupOptions struct {
	// SpoolDir is where a backup keeps what it has not uploaded yet, in files
	// without a name. It must not be inside the volume.
	SpoolDir string
	// MaxSpool bounds the changed data that Capture keeps there. The default is 2 GiB.
	MaxSpool int64
	// Part is what the backup has of the directory.
	Part tree.Part
	// Progress is called after each piece, so it must be quick.
	Progress func(Progress)
}

const defaultMaxSpool = 2 << 30

// Progress counts the work of one pass or one restore.
type Progress struct {
	Files, Bytes int64 // the regular files that are done, and their content
	Read         int64 // of Bytes, what a pass had to read
	New          int64 // of Read, what the repository did not have
}

// A Backup saves a directory in steps: Pass once or more, Capture if the
// directory can be held still, and Commit. It is not safe for concurrent use.
type Backup struct {
	// Still says that nothing writes to the directory during Capture, which can then skip more files on some file systems.
	Still bool

	repo    *Repository
	dir     string
	options BackupOptions
	lock    *lock
	packer  *packer
	cutter  *cutter

	// The next pass compares the directory with the tree base in from: at
	// first the latest snapshot, and later the last pass.
	from  treeSource
	base  id
	last  *pass
	watch tree.Watch // since the last pass that was no Capture
	// broken is why the packer cannot be used again.
	broken error
}

// Begin locks the repository against a prune and reads its index. The caller must Close the backup.
func (r *Repository) Begin(ctx context.Context, dir string, o BackupOptions) (*Backup, error) {
	b, err := r.begin(ctx, o)
	if err != nil {
		return nil, err
	}
	snapshots, err := r.Snapshots(ctx)
	if err != nil && !errors.Is(err, ErrDamaged) { // old damage must not stop a new backup
		b.Close()
		return nil, err
	}
	b.dir, b.from = dir, r.newReader(b.packer.index, cacheForTrees)
	for _, s := range snapshots {
		// restic trusts a ctime that holon would not, and a snapshot that a wrong clock has dated would be the latest for years.
		if s.Writer != "" && (b.base == id{} || s.Time.Before(time.Now())) {
			b.base = s.tree
		}
	}
	return b, nil
}

func (r *Repository) begin(ctx context.Context, o BackupOptions) (*Backup, error) {
	l, err := r.lock(ctx, false)
	if err != nil {
		return nil, err
	}
	x, err := r.loadIndex(ctx)
	if err != nil {
		l.unlock()
		return nil, err
	}
	o.MaxSpool = cmp.Or(o.MaxSpool, defaultMaxSpool)
	return &Backup{repo: r, options: o, lock: l, packer: r.newPacker(x), cutter: newCutter(r.config.Polynomial)}, nil
}

// Pass reads what has changed since the last pass or snapshot, and uploads it.
// After an error the Backup can only be closed; the next one reuses most of what was uploaded.
func (b *Backup) Pass(ctx context.Context) (Progress, error) {
	if b.broken != nil {
		return Progress{}, b.broken
	}
	p := b.newPass(false)
	if b.broken = b.keep(p, p.walk(ctx)); b.broken == nil {
		b.broken = b.packer.flush(ctx)
	}
	return p.progress, b.broken
}

// Capture is a pass for the time in which the pod is frozen. It never waits for
// the target, but keeps new data on this node until Commit. If ctx ends or the
// spool is full, the Backup is as it was before.
func (b *Backup) Capture(ctx context.Context) (Progress, error) {
	if err := b.ready(); err != nil {
		return Progress{}, err
	}
	p := b.newPass(true)
	err := b.keep(p, p.walk(ctx))
	return p.progress, err
}

func (b *Backup) ready() error {
	if b.broken == nil && b.last == nil {
		return errors.New("a backup begins with a pass")
	}
	return b.broken
}

// keep makes p the last pass, unless it has failed with err.
func (b *Backup) keep(p *pass, err error) error {
	if err != nil {
		p.spool.close()
		return err
	}
	if b.last != nil {
		b.last.spool.close()
	}
	b.last, b.from, b.base = p, p.spool, p.tree
	return nil
}

// Commit saves what the last Pass or Capture saw as a snapshot. Once it returns, that can be restored.
func (b *Backup) Commit(ctx context.Context, m Meta) (Snapshot, error) {
	if err := b.ready(); err != nil {
		return Snapshot{}, err
	}
	b.broken = errors.New("the backup is over")
	doc, err := b.repo.newSnapshotFile(m, b.last.tree, b.last.top)
	if err != nil {
		return Snapshot{}, err
	}
	if err := b.uploadSpool(ctx); err != nil {
		return Snapshot{}, err
	}
	doc.Summary = summary{Added: b.packer.added, Files: b.last.progress.Files, Bytes: b.last.progress.Bytes}
	return b.writeSnapshot(ctx, doc)
}

func (b *Backup) uploadSpool(ctx context.Context) error {
	s := b.last.spool
	for i := range s.index.count {
		entry := s.index.at(i)
		if b.packer.has(entry.Kind, entry.ID) {
			continue
		}
		content, err := s.load(ctx, entry.Kind, entry.ID)
		if err == nil {
			err = b.packer.save(ctx, content)
		}
		if err != nil {
			return err
		}
	}
	return b.packer.flush(ctx)
}

// writeSnapshot looks for the lock before and after, since a prune that took it
// for stale may have removed what the snapshot needs.
func (b *Backup) writeSnapshot(ctx context.Context, doc snapshotFile) (Snapshot, error) {
	data, err := b.repo.sealDocument(b.packer.z, doc)
	if err != nil {
		return Snapshot{}, err
	}
	if err := b.lock.verify(ctx); err != nil {
		return Snapshot{}, err
	}
	name := fileName(snapshotsDir, hash(data))
	if err := b.repo.target.Put(ctx, name, data); err != nil {
		return Snapshot{}, err
	}
	if err := b.lock.verify(ctx); errors.Is(err, errLockLost) {
		return Snapshot{}, errors.Join(err, b.repo.target.Remove(ctx, name))
	} else if err != nil {
		return Snapshot{}, err
	}
	return doc.snapshot(hash(data)), nil
}

// Close unlocks the repository and frees the spool. It may be called twice.
func (b *Backup) Close() {
	if b.lock == nil {
		return
	}
	if b.last != nil {
		b.last.spool.close()
	}
	b.watch.Close()
	b.lock.unlock()
	*b = Backup{broken: errors.New("the backup is closed")}
}

// SaveFiles makes a snapshot of a few files, by their names, that need not be on any disk.
func (r *Repository) SaveFiles(ctx context.Context, m Meta, files map[string]io.Reader) (Snapshot, error) {
	b, err := r.begin(ctx, BackupOptions{})
	if err != nil {
		return Snapshot{}, err
	}
	defer b.Close()
	m.Time = m.timeOrNow()
	p := b.newPass(false)
	if err := b.keep(p, p.streams(ctx, m, files)); err != nil {
		return Snapshot{}, err
	}
	return b.Commit(ctx, m)
}

func (p *pass) streams(ctx context.Context, m Meta, files map[string]io.Reader) (err error) {
	var top treeWriter
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if name == "" || name == "." || name == ".." || strings.ContainsAny(name, "/\x00") {
			return fmt.Errorf("%q is not the name of a file", name)
		}
		n := node{Name: name, Type: typeFile, Mode: 0o600, ModTime: m.Time, AccessTime: m.Time, Content: []id{}}
		if err := p.cutter.byContent(files[name], p.taker(ctx, &n)); err != nil {
			return fmt.Errorf("saving %s: %w", name, err)
		}
		if err := top.add(n); err != nil {
			return err
		}
		p.progress.Files++
	}
	p.tree, err = p.finishTree(&top, packed{})
	return err
}
