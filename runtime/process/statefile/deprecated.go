package statefile

import "holon/internal/atomicfile"

// SyncDir makes a directory's entries durable.
//
// Deprecated: it has nothing to do with these files. Open the directory and call Sync.
func SyncDir(path string) error { return atomicfile.SyncDir(path) }
