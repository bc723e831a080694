package badger

import (
	"slices"
	_ "unsafe" // for go:linkname

	dgraph "github.com/dgraph-io/badger/v4"
)

// Badger's compactors look for work 40 times a second, which wakes an idle node more often than all else
// together. It has no option for that, so the store uses the two methods with which Flatten pauses them.
// A version of Badger without these does not link.

//go:linkname stopCompactions github.com/dgraph-io/badger/v4.(*DB).stopCompactions
func stopCompactions(*dgraph.DB)

//go:linkname startCompactions github.com/dgraph-io/badger/v4.(*DB).startCompactions
func startCompactions(*dgraph.DB)

const (
	// quietBytes is how much may be written while the compactors are paused: far too little to fill level 0.
	quietBytes = memTableBytes / 2
	pairBytes  = 256 // more than a memtable adds to a pair or a transaction
)

// compactors pauses and resumes compaction. It is guarded by Store.mu.
type compactors struct {
	db      *dgraph.DB
	paused  bool
	written int64 // since the pause began, or else since the last pauseIfQuiet
}

// expect is told of each batch before it is written.
func (c *compactors) expect(pairs int, bytes int64) {
	if c.written += bytes + int64(pairs+1)*pairBytes; c.written >= quietBytes {
		c.resume()
	}
}

func (c *compactors) resume() {
	if c.paused {
		c.paused = false
		startCompactions(c.db)
	}
}

// pauseIfQuiet must not run during a Flatten.
func (c *compactors) pauseIfQuiet() {
	if c.paused {
		return
	}
	if c.written < quietBytes && !slices.ContainsFunc(c.db.Levels(), func(l dgraph.LevelInfo) bool { return l.Score >= 1 }) {
		c.paused = true
		stopCompactions(c.db)
	}
	c.written = 0
}
