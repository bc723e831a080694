package restic

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"
)

// A Snapshot is one backup.
type Snapshot struct {
	ID           string
	Original     string // the ID that it had before restic tagged, rewrote or repaired it; empty: none
	Time         time.Time
	Writer, Host string // Writer is empty if holon did not write it
	Tags         []string
	Manifest     []byte
	Files, Bytes int64 // the regular files of the volume, and their size
	Added        int64 // what the backup wrote to the target

	tree id
	top  *node
}

// Meta is what a snapshot says besides its files.
type Meta struct {
	Time     time.Time // now, if it is zero
	Tags     []string
	Manifest []byte // anything, up to MaxManifest bytes
}

// MaxManifest leaves room within maxDocument for encoding it.
const MaxManifest = 512 << 10

func (m Meta) timeOrNow() time.Time {
	if m.Time.IsZero() {
		return time.Now().UTC()
	}
	return m.Time.UTC()
}

// An annex is what holon adds to a snapshot. It is stored as a comment among
// the excluded patterns, which restic never shows in a table or acts on, but
// keeps when it copies or tags a snapshot.
type annex struct {
	Top      *node  `json:"top,omitempty"`
	Manifest []byte `json:"manifest,omitempty"`
}

const annexPrefix = "# holon "

func (r *Repository) newSnapshotFile(m Meta, tree id, top *node) (snapshotFile, error) {
	text, err := json.Marshal(annex{top, m.Manifest})
	if err != nil {
		return snapshotFile{}, err
	}
	f := snapshotFile{
		Time: m.timeOrNow(), Tree: tree, Paths: []string{"/"}, Hostname: r.host, Username: writerPrefix + r.writer,
		Tags: m.Tags, Excludes: []string{annexPrefix + string(text)},
	}
	const spare = 1024 // for the summary and the encryption
	if text, err = json.Marshal(f); len(m.Manifest) > MaxManifest || len(text) > maxDocument-spare {
		return f, fmt.Errorf("the manifest and tags are too large for a snapshot, which holds %d KiB; remove some annotations", MaxManifest>>10)
	}
	return f, err
}

// writerPrefix comes before the Writer in the user name of snapshots and
// locks. A field of holon's own would be lost when restic rewrites a snapshot.
const writerPrefix = "holon:"

type snapshotFile struct {
	Time     time.Time `json:"time"`
	Tree     id        `json:"tree"`
	Paths    []string  `json:"paths"`
	Hostname string    `json:"hostname,omitempty"`
	Username string    `json:"username,omitempty"`
	Tags     []string  `json:"tags,omitempty"`
	Excludes []string  `json:"excludes,omitempty"`
	Original string    `json:"original,omitempty"`
	Summary  summary   `json:"summary"`
}

type summary struct {
	Added int64 `json:"data_added_packed"`
	Files int64 `json:"total_files_processed"`
	Bytes int64 `json:"total_bytes_processed"`
}

func (f snapshotFile) snapshot(i id) Snapshot {
	s := Snapshot{
		ID: i.String(), Original: f.Original, Time: f.Time, Host: f.Hostname, Tags: f.Tags,
		Files: f.Summary.Files, Bytes: f.Summary.Bytes, Added: f.Summary.Added, tree: f.Tree,
	}
	if writer, ok := strings.CutPrefix(f.Username, writerPrefix); ok {
		s.Writer = writer
	}
	for _, pattern := range f.Excludes {
		var a annex
		if text, ok := strings.CutPrefix(pattern, annexPrefix); ok && json.Unmarshal([]byte(text), &a) == nil {
			s.top, s.Manifest = a.Top, a.Manifest
		}
	}
	return s
}

// Snapshots returns all snapshots, the oldest first. If some cannot be read,
// it returns the others and an ErrDamaged.
func (r *Repository) Snapshots(ctx context.Context) ([]Snapshot, error) {
	files, err := r.list(ctx, snapshotsDir)
	if err != nil {
		return nil, err
	}
	var (
		all    []Snapshot
		damage error
	)
	for _, f := range files {
		switch s, err := r.readSnapshot(ctx, f); {
		case err == nil:
			all = append(all, s)
		case errors.Is(err, ErrDamaged):
			damage = err
		case !errors.Is(err, fs.ErrNotExist): // forgotten meanwhile
			return nil, err
		}
	}
	slices.SortStableFunc(all, func(a, b Snapshot) int { return a.Time.Compare(b.Time) })
	return all, damage
}

func (r *Repository) readSnapshot(ctx context.Context, f file) (Snapshot, error) {
	var doc snapshotFile
	err := r.readDocument(ctx, snapshotsDir, f, maxDocument, &doc)
	return doc.snapshot(f.id), err
}

// Snapshot returns the snapshot with this whole ID, or ErrNoSnapshot.
func (r *Repository) Snapshot(ctx context.Context, snapshotID string) (Snapshot, error) {
	files, err := r.list(ctx, snapshotsDir)
	if err != nil {
		return Snapshot{}, err
	}
	if i := slices.IndexFunc(files, func(f file) bool { return f.id.String() == snapshotID }); i >= 0 {
		if s, err := r.readSnapshot(ctx, files[i]); !errors.Is(err, fs.ErrNotExist) {
			return s, err
		}
	}
	return Snapshot{}, fmt.Errorf("%w: %.64q", ErrNoSnapshot, snapshotID)
}

// Successor is Snapshot for an ID that restic may have replaced since.
func (r *Repository) Successor(ctx context.Context, snapshotID string) (Snapshot, error) {
	s, missing := r.Snapshot(ctx, snapshotID)
	if !errors.Is(missing, ErrNoSnapshot) {
		return s, missing
	}
	all, err := r.Snapshots(ctx)
	if at := slices.IndexFunc(all, func(s Snapshot) bool { return s.Original != "" && s.Original == snapshotID }); at >= 0 {
		return all[at], nil
	}
	return Snapshot{}, cmp.Or(err, missing)
}

// Forget removes snapshots; Prune then frees their data. If one of them is
// another Writer's or is kept, it removes none. It is no error if one is gone already.
func (r *Repository) Forget(ctx context.Context, ids ...string) error {
	kept, err := r.list(ctx, keptDir)
	if err != nil {
		return err
	}
	var names []string
	for _, snapshotID := range ids {
		s, err := r.Snapshot(ctx, snapshotID)
		switch {
		case errors.Is(err, ErrNoSnapshot):
			continue
		case err != nil:
			return err
		case slices.ContainsFunc(kept, func(f file) bool { return f.id.String() == s.ID }):
			return fmt.Errorf("snapshot %.8s is to be kept", s.ID)
		case s.Writer == "" || s.Writer != r.writer:
			return fmt.Errorf("this cluster did not write snapshot %.8s, and leaves it alone; `restic forget` removes it", s.ID)
		}
		names = append(names, snapshotsDir+"/"+s.ID)
	}
	if len(names) == 0 {
		return nil
	}
	unlock, err := r.lockIfPossible(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	for _, name := range names {
		if err := r.target.Remove(ctx, name); err != nil {
			return err
		}
		r.forgot.Store(true)
	}
	return nil
}
