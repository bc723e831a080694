package votes

import (
	"fmt"
	"slices"
	"strings"

	"holon/node/core/internal/step"
)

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

// Lacks says what is missing for agreement, after the word "needs".
func (v View) Lacks() string {
	missing := slices.DeleteFunc(slices.Concat(v.Voters, v.Next), func(one Voter) bool { return one.InReach })
	switch {
	case len(v.Voters) == 0 && len(v.Awaits) > 0:
		return "voters, which are chosen once these members are in reach and up to date: " + strings.Join(v.Awaits, ", ")
	case len(v.Voters) == 0:
		return "voters, and none have been chosen yet"
	case v.InReach:
		return fmt.Sprintf("a majority of the voters (%s), and too few have answered in time", names(v.Voters))
	}
	var words []string
	if away := slices.DeleteFunc(slices.Clone(missing), func(one Voter) bool { return one.Lost }); len(away) > 0 {
		words = append(words, "this node cannot reach "+names(slices.Compact(away)))
	}
	if lost := slices.DeleteFunc(missing, func(one Voter) bool { return !one.Lost }); len(lost) > 0 {
		words = append(words, "the vote of "+names(slices.Compact(lost))+" is lost with a database or a membership; see 'holon status'")
	}
	return fmt.Sprintf("a majority of the voters (%s), and %s", names(v.Voters), strings.Join(words, ", and "))
}
