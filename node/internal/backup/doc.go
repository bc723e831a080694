// Package backup makes this node's backups, step by step as the core orders them (Saver). It also looks at a target for a
// user who waits: whether a URL works before it is stored, how far a backup has come, and whether the backups can be read
// back (Checker).
//
// The packages below it store files at a target (target), speak restic's format (restic), know where each repository lies
// (vault), and bring backups back (restore). The decisions are in node/core/internal/backup.
//
// # The life of a backup
//
//  1. The node with a claim's data finds that a backup is due or requested, and orders an upload while the pods run.
//  2. It writes a mark to its store and runs the hooks. The core then leaves the pods alone, or holds them stopped.
//  3. The Saver freezes the pods, reads the last changes to the local disk, and thaws them. It thaws at the limit without
//     asking the core.
//  4. After the hooks the mark is removed. A daemon that starts and finds it thaws all pods and runs the hooks that were
//     left.
//  5. The Saver completes the backup at the target. Only then does the core write the outcome to the claim and a
//     VolumeSnapshot.
//  6. The core applies retention to a listing of the repository. It deletes the VolumeSnapshots first, and their backups
//     afterwards.
//  7. When no backup waits, the node reads a part of the repository back. Damage is recorded in the BackupTarget.
//
// # Invariants
//
//   - A backup is at its target before it is reported, and stays while its VolumeSnapshot is shown as ready (D6, D7).
//   - No repository is made in the place of one that the records know, and no volume is saved without its disk.
//   - A kept backup goes only when its VolumeSnapshot is known to be deleted or to expire.
//   - No backup builds on data that is known to be bad, and damage is shown until a look finds it mended.
//   - Nothing can write to a volume while it is captured, and no pod stays frozen after a killed daemon.
//   - Backups that are dated in the future push out no others.
//   - A volume that was made for a backup holds that backup when a run gets it. The volume that it replaces stays until a
//     user removes it.
package backup
