// Package operation is for the commands that stop, move, replace or delete parts of an application. Such a command may fail,
// vanish or meet another at any line.
//
// # The life of an operation
//
//  1. The command plans, and asks its question. It holds nothing meanwhile.
//  2. Run takes the application's turn, in the record of internal/intent, and keeps renewing it. The command checks its plan again.
//  3. Before it takes anything away, it stores its intent. It stops workloads only through Stop, which notes why on each.
//  4. It drops the intent after its last write, and gives the turn back before it waits for the application.
//
// # Invariants
//
// TestNoCommandLosesData in testnet/live/real cuts each command after each of its writes to check these.
//
//   - One command at a time changes an application. The writes of one that has lost its turn are refused.
//   - Wherever a command ends, the application runs, a person has asked that it stops, or a problem names a command that finishes the work.
//   - No workload starts on a copy of the data that does not count, and a copy that has counted goes only to the trash.
package operation
