// Package votes keeps the cluster's voters.
package votes

import "holon/node/core/internal/step"

// View is what a node knows of the voters.
type View struct {
	// Voters is empty until the cluster has some. Next are those that are taking over from them, if any.
	Voters, Next []Voter
	// InReach says that enough of them answer to agree on something.
	InReach bool
	// Awaits are the members for which a cluster without voters waits: to be in reach, or to be updated.
	Awaits []string
	// Recoveries counts how often an administrator has replaced lost voters.
	Recoveries uint32
	// Calm is until when no pod gets a lease after a recovery, because leases from before may still run; 0: they do.
	Calm step.Instant
}

// Voter is one vote.
type Voter struct {
	Name    string
	InReach bool
	Lost    bool // for good: the node has left the cluster, or no longer has the database with which it voted
}
