package restic

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"holon/node/internal/backup/target"
)

const (
	// These two are restic's.
	refreshEvery = 5 * time.Minute
	staleAfter   = 30 * time.Minute

	unlockTimeout = 10 * time.Second
	// maxLockRounds bounds how often the locks are listed again because they changed.
	maxLockRounds = 8
)

var errLockLost = fmt.Errorf("%w: another program has removed this node's lock, so the work was given up; try again", ErrLocked)

type lockFile struct {
	Time      time.Time `json:"time"`
	Exclusive bool      `json:"exclusive"`
	Hostname  string    `json:"hostname"`
	Username  string    `json:"username"`
	PID       int       `json:"pid"`
	// Token is holon's addition. It stays the same when the lock is refreshed.
	Token string `json:"holon_token,omitempty"`
}

// heldTokens has the tokens of the locks that this process holds. A PID would
// not do: it can repeat after a reboot, and a living process may have failed to unlock.
var heldTokens sync.Map

// A lock is a file in locks/, which is replaced by a newer one every refreshEvery.
type lock struct {
	repo *Repository
	doc  lockFile

	stop context.CancelFunc
	done chan struct{} // closed when the refresher has ended

	turn  chan struct{} // who has put into it owns the fields below
	file  id
	extra []id // files of this lock that may be left over
}

// lock takes a lock, and removes those that are stale. It does not wait for others.
func (r *Repository) lock(ctx context.Context, exclusive bool) (*lock, error) {
	l := &lock{
		repo: r, turn: make(chan struct{}, 1), done: make(chan struct{}),
		doc: lockFile{Exclusive: exclusive, Hostname: r.host, Username: writerPrefix + r.writer, PID: os.Getpid(), Token: rand.Text()},
	}
	heldTokens.Store(l.doc.Token, true)
	// Write first and look afterwards: of two who do so at once, at least one sees the other.
	var err error
	if l.file, err = l.write(ctx); err == nil {
		err = l.clearWay(ctx)
	}
	if err != nil {
		l.remove(ctx)
		return nil, err
	}
	ctx, l.stop = context.WithCancel(context.WithoutCancel(ctx))
	go l.keepFresh(ctx)
	return l, nil
}

// lockIfPossible takes a shared lock for work that is safe without one, and
// must go on when the target is full or read-only.
func (r *Repository) lockIfPossible(ctx context.Context) (unlock func(), err error) {
	l, err := r.lock(ctx, false)
	if errors.Is(err, target.ErrFull) || errors.Is(err, target.ErrRefused) {
		return func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	return l.unlock, nil
}

func (l *lock) write(ctx context.Context) (id, error) {
	l.doc.Time = time.Now().UTC()
	data, err := l.repo.sealDocument(nil, l.doc)
	if err != nil {
		return id{}, err
	}
	return hash(data), l.repo.target.Put(ctx, fileName(locksDir, hash(data)), data)
}

// clearWay fails if another's lock is in the way. It looks until nothing has
// changed twice in a row, since one listing can miss a lock that is being refreshed.
func (l *lock) clearWay(ctx context.Context) error {
	calm := false
	for range maxLockRounds {
		files, err := l.repo.list(ctx, locksDir)
		if err != nil {
			return err
		}
		own := slices.IndexFunc(files, func(f file) bool { return f.id == l.file })
		if own < 0 {
			return errLockLost
		}
		changed := false
		for _, f := range files {
			if f.id == l.file {
				continue
			}
			gone, err := l.judge(ctx, f, files[own].time.Sub(f.time))
			if err != nil {
				return err
			}
			changed = changed || gone
		}
		if calm && !changed {
			return nil
		}
		calm = !changed
	}
	return fmt.Errorf("%w: other programs keep locking and unlocking it; try again later", ErrLocked)
}

// judge removes another lock if it is stale, and fails if it is in the way.
// fileAge is its age by the target's clock.
func (l *lock) judge(ctx context.Context, f file, fileAge time.Duration) (gone bool, err error) {
	var other lockFile
	err = l.repo.readDocument(ctx, locksDir, f, maxDocument, &other)
	age := time.Since(other.Time)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return true, nil
	case errors.Is(err, ErrDamaged):
		other, age = lockFile{Exclusive: true, Hostname: "an unknown host"}, fileAge
	case err != nil:
		return false, err
	case age < 0: // its writer's clock is ahead, perhaps by years
		age = fileAge
	}
	_, held := heldTokens.Load(other.Token)
	leftByUs := other.Token != "" && other.Username == l.doc.Username && other.Hostname == l.doc.Hostname && !held
	if leftByUs || age > staleAfter || f.size == 0 {
		return true, l.repo.target.Remove(ctx, fileName(locksDir, f.id))
	}
	if other.Exclusive || l.doc.Exclusive {
		return false, fmt.Errorf("%w by %.64q; try again when that has finished, or in %s if it has died",
			ErrLocked, other.Hostname, (staleAfter - age).Round(time.Minute))
	}
	return false, nil
}

func (l *lock) keepFresh(ctx context.Context) {
	defer close(l.done)
	ticker := time.NewTicker(refreshEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			// After a failure the old file stays, and verify tells whether that was enough.
			_ = l.refresh(ctx)
		}
	}
}

func (l *lock) refresh(ctx context.Context) error {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	next, err := l.write(ctx)
	// The new file takes over only if the old one has lasted until now.
	if err == nil {
		err = l.present(ctx)
	}
	if err == nil {
		l.file, next = next, l.file
	}
	if l.repo.target.Remove(ctx, fileName(locksDir, next)) != nil {
		l.extra = append(l.extra[max(0, len(l.extra)-int(staleAfter/refreshEvery)):], next) // older ones are stale
	}
	return err
}

func (l *lock) present(ctx context.Context) error {
	err := l.repo.target.ReadAt(ctx, fileName(locksDir, l.file), make([]byte, 1), 0)
	if errors.Is(err, fs.ErrNotExist) {
		return errLockLost
	}
	return err
}

// verify proves that the lock has been held without a gap. Whoever takes a lock
// for stale removes it before going on, so this rests on no clock.
func (l *lock) verify(ctx context.Context) error {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
		return l.present(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *lock) unlock() {
	l.stop()
	<-l.done
	l.remove(context.Background())
}

// remove gives up soon and without a word: this node clears what is left the
// next time, and others do after staleAfter.
func (l *lock) remove(ctx context.Context) {
	heldTokens.Delete(l.doc.Token)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTimeout)
	defer cancel()
	for _, f := range append(l.extra, l.file) {
		_ = l.repo.target.Remove(ctx, fileName(locksDir, f))
	}
}
