// Package restic reads and writes repositories in restic's format, version 2,
// so that a backup can be restored without holon.
//
// A file is cut into pieces, and a directory is described by a tree. Both are
// blobs, named by their SHA-256. Blobs are compressed, encrypted and gathered
// in packs; index files say which pack has which blob; a snapshot names the
// top tree. No file of restic's is ever changed. Beside them holon has notes:
// which snapshots are kept, which blobs are damaged, and how far it has read back.
//
// A repository is sound after a crash at any request, because of two orders:
//
//   - A backup writes packs, then the index, then the snapshot.
//   - A prune writes new packs and a new index, then removes the old index,
//     then the old packs.
//
// Locks keep a prune away from a backup. A lock can be taken for stale, so no
// one relies on it blindly: a backup is complete only if its lock is still
// there after the snapshot is, and a prune looks for its lock before each
// removal. Readers take no lock. On a full target a prune bends the second
// order and this rule, only for packs that no snapshot needs; see full.go.
package restic
