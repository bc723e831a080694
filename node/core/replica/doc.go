// Package replica keeps the records of a cluster on one node and brings the replicas of all
// nodes together, as a value that is stepped. A Replica has no clock, no socket, no disk, no
// goroutine. Its owner hands it events together with the time and performs the Output that it
// returns: what is in Persist is durable before anything else of it is shown or sent. A Replica
// belongs to one goroutine.
//
// # What it knows and what not
//
// It knows keys, objects and their dots, not what they mean. Who is a member and in reach it asks
// (Peers); what follows from a changed record is for the owner, who may write on account of it.
//
// # How replicas meet
//
// A write goes to all peers at once (Spread), and may get lost. Each second one peer is sent a
// digest of what is here. Whose digest differs is pulled from, until all that it had is here and
// its context can be claimed (sync.go). Equal contexts with different records are a fault of
// somebody's accounting, and mended (tree.go). On a thin link a pull takes as long as it must, and
// nothing crosses twice (pace.go); a node that stays behind says so (behind.go).
//
// A writer that wants to know when a peer has a batch asks it for a receipt (receipts.go). Only
// the renewals of locks that peers send are shown before they are on disk (renewals.go).
//
// # How deletions end
//
// A tombstone is purged once every member that counts has it (floor.go). Who was away for longer asks
// what was deleted meanwhile before it claims anything (stale.go), and what it drops is put aside
// (quarantine.go). A database that was rolled back in secret gets another replica ID as soon as a
// peer shows it a write of its own that it has forgotten (fork.go), and what it brings back although
// it was purged is deleted again (departed.go).
package replica
