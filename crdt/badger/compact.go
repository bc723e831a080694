package badger

import (
	"errors"
	"math"
	"os"
	"path/filepath"

	dgraph "github.com/dgraph-io/badger/v4"
)

// Badger's compactors each look for work every 50 ms, which is most of what wakes an idle node. A small database does without them: the
// collector merges all its tables whenever a few new ones have come. That would rewrite too much of a large database, so one that grows
// beyond flattenBytes is opened again, with compactors.

const (
	// flattenBytes is the size of all tables up to which the collector merges them. Above,
	// the tables that Badger leaves unmerged are few beside the others.
	flattenBytes = 32 << 20
	// freshTablesMax is how many tables of level 0 a small database gathers.
	freshTablesMax = 4
)

// isLarge looks at a database that is not open.
func isLarge(dir string) bool {
	var total int64
	tables, _ := filepath.Glob(filepath.Join(dir, "*.sst")) // if the directory's name spoils the pattern, compact notices the size later
	for _, table := range tables {
		if info, err := os.Stat(table); err == nil {
			total += info.Size()
		}
	}
	return total > flattenBytes
}

// withoutCompactors also keeps writes from waiting for them.
func withoutCompactors(o dgraph.Options) dgraph.Options {
	return o.WithNumCompactors(0).WithNumLevelZeroTablesStall(math.MaxInt32)
}

// noteWritten wakes the collector whenever there may be another table. Under s.mu.
func (s *Store) noteWritten(pairs int, bytes int64) {
	const pairOverhead = 128 // in a memtable
	if s.written += bytes + int64(pairs)*pairOverhead; s.written >= memTableBytes {
		s.written = 0
		select {
		case s.grown <- struct{}{}:
		default:
		}
	}
}

// compact does for a small database what the compactors do for a large one. Only the collector calls it.
func (s *Store) compact() error {
	if s.large || s.failed() != nil {
		return nil
	}
	var total int64
	levels := s.db.Levels()
	for _, l := range levels {
		total += l.Size
	}
	switch {
	case total > flattenBytes:
		return s.enlarge()
	case levels[0].NumTables < freshTablesMax:
		return nil
	}
	if err := s.roomFor(2 * total); err != nil { // the reserve is for this
		return err
	}
	return guarded(func() error { return s.db.Flatten(1) })
}

// enlarge opens the database again, with compactors. Commits wait meanwhile. While a Load is under way, it is left for the next time.
func (s *Store) enlarge() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.loading.Load() > 0 {
		return nil
	}
	if err := errors.Join(s.failed(), s.room(closeBytes)); err != nil {
		return err
	}
	s.large = true
	err := s.db.Close()
	if err == nil {
		err = s.openDB()
	}
	if err != nil {
		s.fail(err)
	}
	return err
}
