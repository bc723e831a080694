// Package health finds the parts of a node that make no progress. Whoever waits for a part says so, and a Watch judges the waits
// without asking the part, the disk or the log. docs/reference/health.md has the outcomes.
//
// The core puts the verdict into the node's status, which leaves without the disk. Other nodes then take its volumes (sick.go in
// node/core/internal/volume/replicated) and its floating addresses (failed.go in node/core/internal/traffic/floats). A disk or
// network process that hangs is first replaced (node/internal/lib/pulse).
//
// The simulator's feature sickness checks these invariants:
//
//	H1 If the healthy nodes could serve an application, they do.
//	H2 A slow part, a silent runtime and an outage of the switch restart no container.
//	H3 A pod that was frozen does not run again once another node has taken its volume over.
package health
