package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/target"
	"holon/node/internal/backup/vault"
	"holon/node/internal/lib/realpath"
	"holon/node/internal/volume/tree"
)

const (
	// A pass that took long has left much for the freeze, so it is repeated while the pods still run.
	passesMax = 3
	quickPass = 2 * time.Second
	// What a capture keeps on this node takes at most half of the free space, and at most this.
	spoolMax = 2 << 30
)

// A session is what is open for one backup.
type session struct {
	cfg    *SaverConfig
	meter  *meter
	vault  *vault.Vault
	place  vault.Place
	repo   *restic.Repository
	backup *restic.Backup
	there  func(context.Context) error // fails if the volume that is read has gone
}

func (s *session) close() {
	s.endBackup()
	if s.vault != nil {
		s.vault.Close()
	}
	*s = session{cfg: s.cfg, meter: s.meter}
}

// endBackup gives up the lock that keeps a prune away.
func (s *session) endBackup() {
	if s.backup != nil {
		s.backup.Close()
		s.backup = nil
		s.meter.Store(nil)
	}
}

// open opens the repository of an order, unless an earlier one has.
func (s *session) open(ctx context.Context, o *core.BackupOrder) (err error) {
	if s.vault == nil {
		if s.vault, err = s.cfg.Open(o.Target, &o.Spec); err != nil {
			return err
		}
	}
	if s.place = (vault.Place{Cluster: s.cfg.Cluster}); o.Claim != nil {
		s.place.Namespace, s.place.Name, s.place.UID = o.Claim.Namespace, o.Claim.Name, o.Claim.UID.String()
	}
	if s.repo == nil {
		repo, err := s.vault.Resume(ctx, s.place, o.Had)
		if errors.Is(err, vault.ErrLost) {
			return fmt.Errorf("%w. If its disk is not mounted, mount it. If they are gone for good, run 'holon backup to %s --anew'", err, o.Spec.URL)
		} else if err != nil {
			return err
		}
		s.repo = repo
	}
	return nil
}

// source finds the directory of a claim.
func (s *session) source(ctx context.Context, o *core.BackupOrder) (dir string, err error) {
	s.there = func(ctx context.Context) error { return s.checkOwn(ctx, o) }
	if dir = o.Dir; dir == "" {
		s.there = func(ctx context.Context) error {
			_, err := s.cfg.Volumes.Locate(ctx, o.Claim.Volume)
			return err
		}
		if dir, err = s.cfg.Volumes.Locate(ctx, o.Claim.Volume); err != nil {
			return "", err
		}
	}
	return dir, nil
}

// part says what a backup has of a directory. That is never the node's data directory, with its keys, or a target's backups.
func (s *session) part(dir string, o *core.BackupOrder) (tree.Part, error) {
	part, others := tree.Part{Only: o.File, Except: slices.Clone(o.Except)}, []string{s.cfg.DataDir}
	for _, url := range append(slices.Clone(o.URLs), o.Spec.URL) {
		if u, err := target.Parse(url); err == nil && u.Node == s.cfg.Node {
			others = append(others, u.Path)
		}
	}
	for _, other := range others {
		switch below, contains := realpath.Below(dir, other); {
		case contains && below == "." && o.File == "":
			return part, fmt.Errorf("its volume %s is the node's data directory or a target; "+
				"leave the claim out with the annotation holon.dev/backup-mode: none", dir)
		case contains:
			part.Except = append(part.Except, below)
		}
	}
	if o.File == "" {
		return part, nil
	}
	if info, err := os.Lstat(filepath.Join(dir, o.File)); err != nil || !info.Mode().IsRegular() {
		return part, fmt.Errorf("%s is missing, or no longer a file; if its disk is not mounted, mount it", filepath.Join(dir, o.File))
	}
	return part, nil
}

// checkOwn fails if a user's directory is only what is left where its disk should be. The mount may not have been noted yet,
// or be a blank disk now, so a directory that has lost everything fails too.
func (s *session) checkOwn(ctx context.Context, o *core.BackupOrder) error {
	if err := s.cfg.Mounted(ctx, o.Claim.Volume, o.Dir); err != nil {
		return err
	}
	last := vault.Place{Cluster: s.cfg.Cluster, UID: o.Claim.UID.String()}.Last(o.Had).Good
	if last != nil && last.Bytes > 0 && isEmpty(o.Dir) {
		return fmt.Errorf("its directory %s is empty, although its last backup had data. If its disk is not mounted, mount it. "+
			"If it is meant to be empty, put any file into it", o.Dir)
	}
	return nil
}

// isEmpty is false if in doubt: the backup itself says why a directory cannot be read.
func isEmpty(dir string) bool {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	names, err := f.Readdirnames(2)
	return errors.Is(err, io.EOF) || slices.Equal(names, []string{"lost+found"})
}

func (s *session) upload(ctx context.Context, o *core.BackupOrder) error {
	dir, err := s.source(ctx, o)
	if err := s.checkThere(ctx, err); err != nil {
		return err
	}
	part, err := s.part(dir, o)
	if err != nil {
		return err
	}
	if err := s.open(ctx, o); err != nil {
		return err
	}
	options := restic.BackupOptions{Part: part, SpoolDir: s.cfg.DataDir, MaxSpool: spoolMax, Progress: s.meter.follow(o.Claim)}
	if free, err := s.cfg.DiskFree(s.cfg.DataDir); err == nil {
		options.MaxSpool = int64(min(spoolMax, free/2+1))
	}
	if s.backup, err = s.repo.Begin(ctx, dir, options); err != nil {
		return err
	}
	for range passesMax {
		began := time.Now()
		if done, err := s.backup.Pass(ctx); err != nil || done.New == 0 || time.Since(began) < quickPass {
			return s.checkThere(ctx, err)
		}
	}
	return s.there(ctx)
}

func (s *session) capture(ctx context.Context) error {
	_, err := s.backup.Capture(ctx)
	return s.checkThere(ctx, err)
}

// checkThere fails a read whose volume has gone meanwhile, since files that vanish are taken for ones that the pod has deleted.
func (s *session) checkThere(ctx context.Context, err error) error {
	if err != nil {
		return err
	}
	return s.there(ctx)
}

// captureAtRest is the last read where no pod is frozen, so that it may wait for the target if it has to.
func (s *session) captureAtRest(ctx context.Context) error {
	err := s.capture(ctx)
	if errors.Is(err, restic.ErrSpoolFull) {
		_, err = s.backup.Pass(ctx)
		return s.checkThere(ctx, err)
	}
	return err
}

func (s *session) commit(ctx context.Context, o *core.BackupOrder) (*state.Backup, error) {
	made, err := s.backup.Commit(ctx, restic.Meta{Time: o.Time, Tags: s.place.Tags(o.Mode), Manifest: o.Claim.Manifest()})
	if err == nil && o.Keeper != nil {
		err = s.repo.Keep(ctx, made.ID, o.Keeper)
	}
	return s.describe(made, err)
}

func (s *session) describe(made restic.Snapshot, err error) (*state.Backup, error) {
	if err != nil {
		return nil, err
	}
	return new(s.vault.Describe(s.place, &made)), nil
}

func (s *session) saveObjects(ctx context.Context, o *core.BackupOrder) (*state.Backup, error) {
	if err := s.open(ctx, o); err != nil {
		return nil, err
	}
	pipe, w := io.Pipe()
	var writing sync.WaitGroup
	defer writing.Wait()
	defer pipe.Close()
	writing.Go(func() { w.CloseWithError(s.cfg.Objects(ctx, w)) })
	// The keys are taken once the state has been copied, so that none is missing if one has just been made.
	objects := bufio.NewReader(pipe)
	if _, err := objects.Peek(1); err != nil {
		return nil, err
	}
	files := map[string]io.Reader{vault.ObjectsFile: objects, vault.KeysFile: bytes.NewReader(vault.EncodeKeys(s.cfg.Keys()))}
	return s.describe(s.repo.SaveFiles(ctx, restic.Meta{Time: o.Time, Tags: s.place.Tags("")}, files))
}

// list leaves out what others have put into the repository, since that is not holon's to remove.
func (s *session) list(ctx context.Context, o *core.BackupOrder, a *core.BackupAnswer) error {
	s.endBackup()
	if err := s.open(ctx, o); err != nil {
		return err
	}
	snapshots, err := s.repo.Snapshots(ctx)
	if err != nil {
		return err
	}
	a.Originals = map[string]string{}
	for i := range snapshots {
		if snapshots[i].Writer == s.cfg.Cluster {
			a.Listed = append(a.Listed, s.vault.Describe(s.place, &snapshots[i]))
		}
		if was := snapshots[i].Original; was != "" {
			a.Originals[snapshots[i].ID] = was
		}
	}
	if a.Kept, err = restic.Kept[state.BackupKeeper](ctx, s.repo); err != nil {
		return err
	}
	return s.repo.Present(ctx) // or the list is short because the disk has just gone
}

func (s *session) forget(ctx context.Context, o *core.BackupOrder) error {
	for _, k := range o.Keep {
		// The core spares these backups in any case, and a full target must still be pruned.
		if err := s.repo.Keep(ctx, k.ID, k.By); err != nil && !errors.Is(err, target.ErrFull) {
			return err
		}
	}
	for _, id := range o.Release {
		if err := s.repo.Release(ctx, id); err != nil {
			return err
		}
	}
	if err := s.repo.Forget(ctx, o.IDs...); err != nil || !o.Prune {
		return err
	}
	_, err := s.repo.Prune(ctx)
	return err
}
