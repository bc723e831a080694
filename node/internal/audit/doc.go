// Package audit keeps the record of who changed what. Each node writes down the requests that it was asked, in its data directory.
// Nothing is replicated: a query asks all nodes in reach.
//
// # Invariants
//
//   - An entry has names, and no value of any object.
//   - The record is bounded, and each account has files of its own, so a flood pushes out only its own account's entries until
//     there are more than keptMax/accountMax full ones. After that the largest account loses its oldest.
//   - No request waits for the disk, or fails because of it. The next entry that is stored counts those that were not.
package audit
