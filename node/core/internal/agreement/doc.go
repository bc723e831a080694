// Package agreement is the folder for everything that needs more than one node's word. There is no agreement on the cluster
// as a whole, only for each object that asks for it. The rules of the registers are in p2p/quorum, and votes runs them for
// the other parts.
//
// # The life of an agreement
//
//   - A conditional write (referee) first asks the key's referee for a turn. The grant brings the referee's record. The node
//     checks and writes as always, and returns its record to end the turn. That costs one round trip, and no second sync.
//   - A lock (leases), which is a Lease, a ConfigMap or Endpoints, is read and written in its register: ask, prepare, accept. Only then is the chosen
//     value written to the record. A read that finds a majority in agreement ends after the first round trip, without a
//     sync.
//   - A run that must not run twice (fences) is admitted like any other, and then waits for the lease of its slot. The
//     deadline goes into a file in memory, which its guard reads (runtime/guard). Renewals move the deadline, and the lease
//     is given back once the pod is gone.
//
// # Invariants
//
//   - No slot with a lease runs twice, its fence only grows, and no due time starts twice. Once faults have stopped, each
//     runs.
//   - No value of a lock is replaced twice, or read after it was replaced. In a calm cluster, the same holds
//     for conditional writes to any other object.
package agreement
