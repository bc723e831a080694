package restic

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"holon/node/internal/backup/target"
)

// A Share says how much ReadBack reads.
type Share struct {
	Period   time.Duration // in which every pack is read once; 0: none is
	Least    int64         // bytes that are read even if none are due
	Patience time.Duration // after which no other pack is begun
	// Thorough asks whether every snapshot has all its data. Otherwise that is done once in each round, and if
	// anything looks amiss.
	Thorough bool
}

// A readNote says how far reading back has come. Packs are read in the order of their IDs, round and round, and each pays
// for its part of the period. So nights without a backup are made up for.
type readNote struct {
	After id        `json:"after"`
	Paid  time.Time `json:"paid"` // until when enough has been read
}

// ReadBack reads the packs whose turn it is. more says that it has run out of patience. It takes no lock while all is
// well, so that it is in nobody's way.
func (r *Repository) ReadBack(ctx context.Context, s Share) (more bool, err error) {
	x, err := r.loadIndex(ctx)
	if err != nil {
		return false, err
	}
	var before readNote
	if s.Period > 0 {
		if before, err = r.lastRead(ctx); err != nil {
			return false, err
		}
	}
	t := turn{readNote: before}
	if s.Period > 0 {
		if err := t.read(ctx, r.newReader(x, cacheForTrees), s); err != nil {
			return false, err
		}
	}
	var damage error
	if s.Thorough || t.doubt || x.stale || x.damage != nil || len(x.unindexed)+len(x.noted) > 0 {
		if damage = r.judgeSurely(ctx); damage != nil && !errors.Is(damage, ErrDamaged) {
			return false, damage
		}
	}
	if err := r.Present(ctx); err != nil { // an unmounted disk has no damage either
		return false, err
	}
	if t.readNote != before {
		if err := r.writeNote(ctx, readName, t.readNote); err != nil && damage == nil {
			return false, err
		} else if err != nil {
			return false, damage
		}
	}
	return t.more, damage
}

func (r *Repository) lastRead(ctx context.Context) (readNote, error) {
	entries, err := r.target.List(ctx, "")
	i := slices.IndexFunc(entries, func(e target.Entry) bool { return e.Name == readName })
	if err != nil || i < 0 {
		return readNote{}, err
	}
	return readNoteAt[readNote](ctx, r, readName, entries[i].Size)
}

// A turn is one call of ReadBack.
type turn struct {
	readNote
	more  bool
	doubt bool // a round has ended, or a pack has gone
}

// read leaves damage to the notes that it writes, and fails if it cannot write one.
func (t *turn) read(ctx context.Context, rd *reader, s Share) error {
	now := time.Now().UTC()
	if t.Paid.IsZero() || t.Paid.After(now.Add(2*s.Period)) { // or by a clock that was wrong
		t.Paid = now
	} else if oldest := now.Add(-s.Period); t.Paid.Before(oldest) {
		t.Paid = oldest
	}
	packs := slices.SortedFunc(slices.Values(rd.index.packs), func(a, b pack) int { return bytes.Compare(a.id[:], b.id[:]) })
	first := max(0, slices.IndexFunc(packs, func(p pack) bool { return bytes.Compare(p.id[:], t.After[:]) > 0 }))
	var total, read int64
	for _, p := range packs {
		total += p.size
	}
	for i := range packs {
		due := t.Paid.Before(now)
		if !due && read >= s.Least {
			return nil
		}
		if i > 0 && time.Since(now) >= s.Patience {
			t.more = due
			return nil
		}
		at := (first + i) % len(packs)
		p := packs[at]
		switch err := rd.examine(ctx, p); {
		case errors.Is(err, fs.ErrNotExist):
			t.doubt = true
		case err != nil && (!errors.Is(err, ErrDamaged) || errors.Is(err, ErrUnnoted)):
			return err
		}
		t.After, t.doubt, read = p.id, t.doubt || at == len(packs)-1, read+p.size
		if due {
			t.Paid = t.Paid.Add(time.Duration(float64(s.Period) * float64(p.size) / float64(total)))
		}
	}
	return nil
}

// judgeSurely looks again under a lock before it reports damage, since a prune makes a repository look damaged to one
// who has none.
func (r *Repository) judgeSurely(ctx context.Context) error {
	if _, err := r.judge(ctx); !errors.Is(err, ErrDamaged) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	unlock, err := r.lockIfPossible(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	_, err = r.judge(ctx)
	return err
}
