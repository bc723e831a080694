// Package agreement is the shell's share of agreement; the core's is in node/core/internal/agreement.
//
// Receipts holds back the answer to a client's write until other nodes have it. Renewals tells of objects that programs use
// as locks, and that are none.
//
// # Invariants
//
//   - A write whose Round reports true is on a second disk, and every node that was in step and stayed so shows it.
//   - No write waits for longer than the long patience, and a peer that has once been that slow is not waited for until it is faster.
//   - The committer never waits for a receipt, and neither does a write of holon's own.
package agreement
