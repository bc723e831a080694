package restic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/internal/backup/target"
)

// limit gives the target a quota.
func (m *memory) limit(quota int) {
	m.hook = func(verb, name string, do func() error) error {
		err := do()
		if verb == "put" && m.size() > quota {
			delete(m.files, name)
			return target.ErrFull
		}
		return err
	}
}

func TestATargetWithoutRoomForALockIsPruned(t *testing.T) {
	ctx := t.Context()
	r, m := inMemory(t)
	var last Snapshot
	for i := range 4 {
		last = got(r.SaveFiles(ctx, Meta{}, streams(map[string]string{"f": string(noise(i, 100_000))})))(t)
	}
	other := got(r.lock(ctx, false))(t)
	m.limit(m.size() - 150_000)
	packs := m.names("data/")
	wantError(t, keepLast(ctx, r, 1), ErrLocked, "")
	wantLines(t, m.names("data/"), packs)

	other.unlock()
	must(t, failure(r.Prune(ctx)), failure(r.Check(ctx, nil)), failure(contents(ctx, r, last.ID)))
	if x := got(r.loadIndex(ctx))(t); m.size() > 110_000 || x.stale {
		t.Errorf("%d bytes are left, and the index is stale: %v", m.size(), x.stale)
	}
}

// A database's backups share all their packs, so nothing is freed without copying.
func TestAFullTargetIsRepackedOnePackAtATime(t *testing.T) {
	ctx := t.Context()
	r, m := inMemory(t)
	kept := map[string]string{}
	for i := range 3 {
		kept[fmt.Sprint(i)] = string(noise(i, 100_000))
		files := maps.Clone(kept)
		files["changes"] = string(noise(10+i, 100_000))
		got(r.SaveFiles(ctx, Meta{}, streams(files)))(t)
	}
	last := got(r.SaveFiles(ctx, Meta{}, streams(kept)))(t)
	m.limit(m.size() + 110_000)
	must(t, keepLast(ctx, r, 1), failure(r.Check(ctx, nil)))
	if !maps.Equal(got(contents(ctx, r, last.ID))(t), kept) || m.size() > 310_000 || got(r.loadIndex(ctx))(t).stale {
		t.Errorf("%d bytes are left: %v", m.size(), m.names(""))
	}
}

func TestAKeptSnapshotCannotBeForgotten(t *testing.T) {
	ctx := t.Context()
	r, m := inMemory(t)
	s := got(r.SaveFiles(ctx, Meta{}, nil))(t)
	must(t, r.Keep(ctx, s.ID, "me"))
	for _, want := range []string{"me", ""} {
		if kept := got(Kept[string](ctx, r))(t); !maps.Equal(kept, map[string]string{s.ID: want}) {
			t.Errorf("kept: %v, want %q", kept, want)
		}
		wantError(t, r.Forget(ctx, s.ID), nil, "is to be kept")
		m.files[keptDir+"/"+s.ID][20] ^= 1
	}
	must(t, r.Release(ctx, s.ID), r.Forget(ctx, s.ID))
}

func TestNoBackupBuildsOnDamageThatWasSeen(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, writeAt(dir+"/a", 0, noise(1, 5000)), writeAt(dir+"/b", 0, noise(2, 5000)))
	settle(t, dir)
	for name, see := range map[string]func(context.Context, *Repository) error{
		"by a check": func(ctx context.Context, r *Repository) error { return failure(r.Check(ctx, nil)) },
		"by reading back": func(ctx context.Context, r *Repository) error {
			return failure(r.ReadBack(ctx, Share{Period: time.Hour, Least: 1 << 30, Patience: time.Hour}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			r, m := inMemory(t)
			first := save(t, r, dir)
			for _, pack := range m.names("data/") {
				m.files[pack][40] ^= 1
			}
			wantError(t, see(ctx, r), ErrDamaged, "")
			wantRestored(t, r, save(t, r, dir).ID, listing(t, dir))
			wantRestored(t, r, first.ID, listing(t, dir))
			must(t, failure(r.Prune(ctx)), failure(r.ReadBack(ctx, Share{Thorough: true})), failure(r.Check(ctx, nil)))
			wantLines(t, m.names(damagedDir), nil)
		})
	}
}

func TestABadSectorIsDamageAndABadConnectionIsNot(t *testing.T) {
	r, m := inMemory(t)
	got(r.SaveFiles(t.Context(), Meta{}, streams(versions[0])))(t)
	pack := m.largestPack()
	for _, sector := range []bool{false, true} {
		broken := false
		m.hook = func(_, name string, do func() error) error {
			if broken = name == pack || broken && !sector; broken {
				return errors.New("input/output error")
			}
			return do()
		}
		if _, err := r.Check(t.Context(), nil); err == nil || errors.Is(err, ErrDamaged) != sector {
			t.Errorf("a sector: %v, and the check says %v", sector, err)
		}
	}
}

func TestABackupReplacesATreeThatItCannotRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, writeAt(dir+"/f", 0, noise(1, 5000)))
	settle(t, dir)
	r, m := inMemory(t)
	save(t, r, dir)
	trees := slices.DeleteFunc(m.names("data/"), func(name string) bool { return name == m.largestPack() })
	m.files[trees[0]][20] ^= 1
	wantRestored(t, r, save(t, r, dir).ID, listing(t, dir))
}

func TestDamageThatARestoreMeetsIsToldAndMayPass(t *testing.T) {
	ctx := t.Context()
	r, m := inMemory(t)
	s := got(r.SaveFiles(ctx, Meta{}, streams(versions[0])))(t)
	var told error
	r.damaged = func(_ context.Context, err error) { told = err }
	m.files[m.largestPack()][100] ^= 1
	if _, err := contents(ctx, r, s.ID); !errors.Is(err, ErrDamaged) || !errors.Is(told, ErrDamaged) || len(m.names(damagedDir)) != 1 {
		t.Fatalf("the restore says %v, tells %v, and notes %v", err, told, m.names(damagedDir))
	}
	m.files[m.largestPack()][100] ^= 1 // it was the cable
	must(t, failure(contents(ctx, r, s.ID)), failure(r.Check(ctx, nil)))

	m.files[m.largestPack()][100] ^= 1
	m.limit(0)
	wantError(t, failure(r.Check(ctx, nil)), ErrUnnoted, "has changed")
}

func TestEveryPackIsReadBackInItsPeriod(t *testing.T) {
	for _, days := range []int{1, 7} {
		synctest.Test(t, func(t *testing.T) {
			const day, backups = 24 * time.Hour, 40
			ctx, share := t.Context(), Share{Period: 28 * day, Patience: time.Minute}
			r, m := inMemory(t)
			for i := range backups {
				got(r.SaveFiles(ctx, Meta{}, streams(map[string]string{"f": string(noise(i, 20_000))})))(t)
			}
			got(r.ReadBack(ctx, share))(t)
			read := map[string]bool{}
			m.hook = func(verb, name string, do func() error) error {
				if verb == "read" && strings.HasPrefix(name, "data/") && len(m.files[name]) > 20_000 {
					read[name] = true
				} else if strings.HasPrefix(name, locksDir) {
					t.Errorf("it locks a sound repository")
				}
				return do()
			}
			for night := days; night <= 28; night += days {
				time.Sleep(time.Duration(days) * day)
				got(r.ReadBack(ctx, share))(t)
				if want := backups * night / 28; len(read) < want || len(read) > want+2 {
					t.Fatalf("after %d days %d of %d packs are read", night, len(read), backups)
				}
			}
		})
	}
}

func TestAVanishedRepositoryIsNotSound(t *testing.T) {
	r, m := inMemory(t)
	clear(m.files)
	wantError(t, failure(r.ReadBack(t.Context(), Share{Period: time.Hour, Thorough: true})), ErrNoRepository, "")
	wantLines(t, m.names(""), nil)
}

func TestOnlyWhatIsBeyondMendingIsForgotten(t *testing.T) {
	ctx := t.Context()
	r, m := inMemory(t)
	lost := got(r.SaveFiles(ctx, Meta{}, streams(map[string]string{"f": string(noise(9, 5000))})))(t)
	delete(m.files, m.largestPack())
	wantError(t, failure(r.ForgetDamaged(ctx)), ErrDamaged, "no sound backup")

	sound := got(r.SaveFiles(ctx, Meta{}, streams(versions[0])))(t)
	for _, name := range m.names("index/") {
		m.files[name][20] ^= 1
	}
	wantLines(t, got(r.ForgetDamaged(ctx))(t), []string{lost.ID})
	must(t, failure(r.Prune(ctx)), failure(r.Check(ctx, nil)), failure(contents(ctx, r, sound.ID)))
}
