package problems

import (
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/view"
	"holon/node/internal/kube/defaults"
)

// operators finds that a cluster has kinds of operators, which elect their leaders by Leases, while a Lease is no lock.
func operators(in *Input) []view.Problem {
	next := defaults.LeasesOnEachSide(in.Cache, MemberCount(in.View))
	if next == "" || len(in.Cache.List(state.Definitions, "")) == 0 {
		return nil
	}
	// Whoever has asked for a majority on each Lease, or on its namespace, has done what can be done.
	if modes := in.finder.leaseModes(in.Cache); len(modes) > 0 && !slices.Contains(modes, "") && slices.Contains(modes, valid.LeaseMajority) {
		return nil
	}
	return []view.Problem{{
		ID: "cluster/operators", Severity: view.Warning, Reason: "OperatorsMayLeadTwice",
		Object:  view.Ref{Kind: "CustomResourceDefinition", Resource: state.Definitions},
		Summary: "Operators may lead twice in a partition",
		Cause:   "Each side grants their Leases, so both may act, and a database may get two primaries.",
		Next:    "To make Leases locks, " + next + ".",
	}}
}
