package images

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"holon/node/internal/images/unused"
	"holon/node/internal/shell/datadir"
	"holon/runtime"
)

// runtimeImages lets books embed the interface and still have its method Images.
type runtimeImages = runtime.Images

// books are a runtime's images with the ledger of those that came through here. An image counts as brought only if a listing
// just before did not have it, so in doubt it is the host's.
type books struct {
	runtimeImages
	path string // empty: the ledger is not saved
	log  *slog.Logger

	mu     sync.Mutex
	ledger unused.Ledger
	dirty  bool
}

func openBooks(images runtime.Images, path string, log *slog.Logger) *books {
	b := &books{runtimeImages: images, path: path, log: log}
	text, err := os.ReadFile(path)
	readable := err == nil
	if readable {
		b.ledger, err = unused.Decode(text)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read which images holon brought, so those that are here now will not be removed", "file", path, "error", err)
		if !readable || errors.Is(err, unused.ErrLater) {
			b.path = ""
		}
	}
	return b
}

// change edits the ledger, and saves it if edit reports a change or an earlier save failed, as on a full disk.
func (b *books) change(edit func(l *unused.Ledger) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !edit(&b.ledger) && !b.dirty || b.path == "" {
		return
	}
	err := datadir.WriteFile(b.path, b.ledger.Encode(), 0o600)
	if err != nil && !b.dirty {
		b.log.Warn("cannot save which images holon brought; trying again later", "error", err)
	}
	b.dirty = err != nil
}

func (b *books) read(look func(l *unused.Ledger)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	look(&b.ledger)
}

// Images implements runtime.Images, with the ledger's notes.
func (b *books) Images(ctx context.Context) ([]runtime.Image, error) {
	var turn uint64
	b.read(func(l *unused.Ledger) { turn = l.Turn })
	list, err := b.runtimeImages.Images(ctx)
	if err != nil {
		return nil, err
	}
	b.change(func(l *unused.Ledger) bool {
		for i := range list {
			list[i].Note = l.Note(list[i])
		}
		return l.Prune(list, turn)
	})
	return list, nil
}

// FindImage implements runtime.Images, with the ledger's note.
func (b *books) FindImage(ctx context.Context, ref string) (runtime.Image, error) {
	found, err := b.runtimeImages.FindImage(ctx, ref)
	b.read(func(l *unused.Ledger) { found.Note = l.Note(found) })
	return found, err
}

// PullImage implements runtime.Images.
func (b *books) PullImage(ctx context.Context, ref string, auth runtime.Auth) (runtime.Image, error) {
	before, unlisted := b.Images(ctx)
	pulled, err := b.runtimeImages.PullImage(ctx, ref, auth)
	if err != nil || unlisted != nil {
		return pulled, err
	}
	var sources []string
	for _, digest := range pulled.Digests {
		sources = append(sources, unused.Repository(ref)+"@"+digest)
	}
	b.change(func(l *unused.Ledger) bool {
		if !hasImage(before, pulled.ID) {
			l.Bring(pulled.ID, time.Now())
		}
		l.Name(pulled.ID, ref, holderOf(before, ref))
		l.AddSources(pulled.ID, sources, true)
		return true
	})
	return pulled, nil
}

// LoadImages implements runtime.Images.
func (b *books) LoadImages(ctx context.Context, r io.Reader) ([]runtime.Image, error) {
	before, unlisted := b.Images(ctx)
	loaded, err := b.runtimeImages.LoadImages(ctx, r)
	b.change(func(l *unused.Ledger) (some bool) {
		for _, i := range loaded {
			if unlisted == nil && !hasImage(before, i.ID) {
				l.Bring(i.ID, time.Now())
				some = true
			}
		}
		return some
	})
	return loaded, err
}

// TagImage implements runtime.Images.
func (b *books) TagImage(ctx context.Context, id, name string) error {
	before, unlisted := b.Images(ctx)
	if err := b.runtimeImages.TagImage(ctx, id, name); err != nil || unlisted != nil {
		return err
	}
	b.change(func(l *unused.Ledger) bool {
		l.Name(id, name, holderOf(before, name))
		return true
	})
	return nil
}

// RemoveImage implements runtime.Images.
func (b *books) RemoveImage(ctx context.Context, id string) error {
	if err := b.runtimeImages.RemoveImage(ctx, id); err != nil {
		return err
	}
	b.change(func(l *unused.Ledger) bool {
		delete(l.Images, id)
		return true
	})
	return nil
}

func hasImage(list []runtime.Image, id string) bool {
	return slices.ContainsFunc(list, func(i runtime.Image) bool { return i.ID == id })
}

// holderOf is the ID of the image that has a name; empty if none has.
func holderOf(list []runtime.Image, name string) string {
	full := unused.FullName(name)
	for _, i := range list {
		if slices.ContainsFunc(i.Names, func(n string) bool { return unused.FullName(n) == full }) {
			return i.ID
		}
	}
	return ""
}
