package restic

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"holon/node/internal/backup/target"
)

// Notes are holon's own files in a repository, where restic does not look. They are encrypted like its documents, but named
// after what they are about, and may be replaced.
const (
	keptDir    = "holon-kept"    // by snapshot: who keeps it
	damagedDir = "holon-damaged" // by pack: a damageNote
	readName   = "holon-read"    // a readNote
)

func (r *Repository) writeNote(ctx context.Context, name string, v any) error {
	data, err := r.sealDocument(nil, v)
	if err != nil {
		return err
	}
	return r.target.Put(ctx, name, data)
}

// readNoteAt gives the zero value for a note that is damaged or has just been removed.
func readNoteAt[T any](ctx context.Context, r *Repository, name string, size int64) (zero T, err error) {
	if size < overhead || size > maxDocument {
		return zero, nil
	}
	data := make([]byte, size)
	if err := r.target.ReadAt(ctx, name, data, 0); errors.Is(err, fs.ErrNotExist) || errors.Is(err, target.ErrShort) {
		return zero, nil
	} else if err != nil {
		return zero, err
	}
	var note T
	if plain, ok := r.key.open(data); !ok || decodeDocument(plain, maxDocument, &note) != nil {
		return zero, nil
	}
	return note, nil
}

func readNotes[T any](ctx context.Context, r *Repository, dir string) (map[id]T, error) {
	files, err := r.list(ctx, dir)
	if err != nil {
		return nil, err
	}
	notes := map[id]T{}
	for _, f := range files {
		if notes[f.id], err = readNoteAt[T](ctx, r, fileName(dir, f.id), f.size); err != nil {
			return nil, err
		}
	}
	return notes, nil
}

// Keep protects a snapshot from Forget. keeper is stored as JSON, and says who may Release it.
func (r *Repository) Keep(ctx context.Context, snapshotID string, keeper any) error {
	return r.writeNote(ctx, keptDir+"/"+snapshotID, keeper)
}

// Release undoes Keep.
func (r *Repository) Release(ctx context.Context, snapshotID string) error {
	return r.target.Remove(ctx, keptDir+"/"+snapshotID)
}

// Kept returns the keepers by snapshot. One that cannot be read is the zero value, and still protects its snapshot.
func Kept[K any](ctx context.Context, r *Repository) (map[string]K, error) {
	notes, err := readNotes[K](ctx, r, keptDir)
	kept := map[string]K{}
	for i, keeper := range notes {
		kept[i.String()] = keeper
	}
	return kept, err
}

// A damageNote says which blobs of a pack could not be read. The pack itself is left alone, because its other blobs are
// good, and the fault may have been that of a cable.
type damageNote struct {
	Blobs []id `json:"blobs"`
}

// ErrUnnoted comes with an ErrDamaged that the repository has no note of, so that only a whole Check finds it again.
var ErrUnnoted = errors.New("that could not be noted in the repository")

// examine reads a whole pack back, and notes in the repository and in the reader's index what is wrong with it.
func (r *reader) examine(ctx context.Context, p pack) error {
	x, name := r.index, fileName(damagedDir, p.id)
	bad, err := checkPack(ctx, r, p)
	// A bad sector gives an error like any other. It differs from a bad connection in that it stays, while other files can be read.
	unreadable := func() bool {
		return err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, fs.ErrNotExist) && r.repo.Present(ctx) == nil
	}
	if unreadable() {
		if bad, err = checkPack(ctx, r, p); unreadable() {
			err = damaged("%s cannot be read: %v", fileName(dataDir, p.id), err)
			for _, b := range x.blobsOf(p) {
				bad = append(bad, b.ID)
			}
		}
	}
	_, noted := x.noted[p.id]
	switch {
	case err == nil && noted:
		return r.repo.target.Remove(ctx, name)
	case !errors.Is(err, ErrDamaged):
		return err
	}
	before := x.noted[p.id]
	x.noted[p.id] = damageNote{bad}
	for i := range p.count {
		b := x.at(p.first + i)
		b.bad = b.bad || slices.Contains(bad, b.ID)
	}
	if !noted || !slices.Equal(before.Blobs, bad) {
		if failed := r.repo.writeNote(ctx, name, damageNote{bad}); failed != nil {
			return fmt.Errorf("%w; %w: %v", err, ErrUnnoted, failed)
		}
	}
	return err
}

// examineSuspects follows up on the packs in which the reader has met damage, so that no backup builds on them. It
// returns that damage, with ErrUnnoted if it has failed.
func (r *reader) examineSuspects(ctx context.Context, damage error) error {
	suspects := r.suspects
	r.suspects = nil
	for _, p := range r.index.packs {
		if !suspects[p.id] {
			continue
		}
		if err := r.examine(ctx, p); errors.Is(err, ErrUnnoted) {
			return err
		} else if err != nil && !errors.Is(err, ErrDamaged) {
			return fmt.Errorf("%w; %w: %v", damage, ErrUnnoted, err)
		}
	}
	return damage
}
