package backup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/vault"
)

const (
	// readPeriod is the time in which all backups are read back once.
	readPeriod = 30 * 24 * time.Hour
	// readLeast is read after each backup in any case, which is all of a small repository.
	readLeast = 16 << 20
	// readPatience is how long one order reads, and so about how long a backup waits for it.
	readPatience = 30 * time.Second
)

// readBack looks at one repository, and says in Next which one is left. A claim has only its own. The objects' is followed
// by those that no node backs up to.
func (s *session) readBack(ctx context.Context, o *core.BackupOrder, a *core.BackupAnswer) error {
	if err := s.open(ctx, o); err != nil { // so the target is there
		return err
	}
	places := []vault.Place{s.place}
	if o.Claim == nil {
		others, err := s.untended(ctx, o)
		if err != nil {
			return err
		}
		places = append(places, others...)
	}
	places = slices.DeleteFunc(places, func(p vault.Place) bool { return p.Dir() < o.Reading.From })
	if len(places) == 0 {
		return nil
	}
	p := places[0]
	known := state.BackupFinding{}
	if i := slices.IndexFunc(o.Reading.Damaged, func(f state.BackupFinding) bool { return f.UID == p.UID }); i >= 0 {
		known = o.Reading.Damaged[i]
	}
	more, whole, err := s.readRepository(ctx, o, p, known)
	switch {
	case more:
		a.Next = p.Dir()
	case len(places) > 1:
		a.Next = places[1].Dir()
	}
	switch {
	case err == nil && known.Message == "":
		return nil
	case err != nil && !errors.Is(err, restic.ErrDamaged):
		return err
	}
	a.Found = new(p.Finding(err))
	a.Found.Whole = whole
	return nil
}

func (s *session) readRepository(ctx context.Context, o *core.BackupOrder, p vault.Place, known state.BackupFinding) (more, whole bool, err error) {
	r, share := s.repo, restic.Share{Patience: readPatience, Thorough: known.Message != ""}
	if p != s.place {
		if r, err = s.vault.Repository(ctx, p); errors.Is(err, restic.ErrNoRepository) { // a user has deleted its folder
			return false, true, s.repo.Present(ctx)
		} else if err != nil {
			return false, false, err
		}
	} else if o.Reading.From == "" {
		share.Least = readLeast
	}
	if known.Unnoted {
		_, err = r.Check(ctx, nil)
		return false, true, err
	}
	if o.Reading.Data {
		share.Period = readPeriod
	}
	more, err = r.ReadBack(ctx, share)
	return more, false, err
}

// untended lists the repositories of deleted and excluded claims that are to be looked at, sorted.
func (s *session) untended(ctx context.Context, o *core.BackupOrder) (places []vault.Place, err error) {
	if o.Reading.Data {
		if places, err = s.vault.Claims(ctx, s.cfg.Cluster); err != nil {
			return nil, err
		}
	}
	for _, f := range o.Reading.Damaged {
		places = append(places, vault.Place{Cluster: s.cfg.Cluster, Namespace: f.Namespace, Name: f.Name, UID: f.UID})
	}
	places = slices.DeleteFunc(places, func(p vault.Place) bool { return p.Name == "" || slices.Contains(o.Reading.Tended, p.UID) })
	slices.SortFunc(places, func(a, b vault.Place) int { return strings.Compare(a.Dir(), b.Dir()) })
	return slices.Compact(places), nil
}

// conclude adds what a step has learnt of its repository to the answer.
func (s *session) conclude(a *core.BackupAnswer, err error) {
	if s == nil {
		return
	}
	if s.repo != nil {
		a.Repository = s.repo.ID()
	}
	if errors.Is(err, restic.ErrDamaged) {
		a.Found = new(s.place.Finding(err))
	}
}
