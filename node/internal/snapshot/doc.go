// Package snapshot writes snapshots of the cluster's objects, keeps the files of Snapshot objects, and restores a snapshot
// into a new cluster. The files in volumes are package backup's.
//
// # The life of a snapshot
//
//  1. The API asks the core for a Copy: the context and a reference to each encoded record. Stored bytes are immutable, so
//     nothing is copied or decoded. The acknowledgement waits for the disk like any other.
//  2. This package sorts, compresses and streams the records. The CLI verifies checksums as it writes FILE.partial, then
//     syncs and renames it.
//  3. For a Snapshot object, the core orders step 2 to the local disk (Ready.Copies). The result goes into the node's
//     status, from which every node derives the Snapshot's status.
//  4. `restore --objects` reads the whole file, compares it with the API, and makes ordinary creates and updates.
//  5. `restore --new-cluster` creates the objects through a passive core with an empty store and no mesh (node.Restorer). It
//     discards the old dots, UIDs and bookkeeping, so the result cannot merge with an old node.
//
// # Invariants
//
// A reported copy is on disk, and stays until its Snapshot is deleted. Once faults have stopped, each selected node with
// space has a copy, and all nodes show it.
package snapshot
