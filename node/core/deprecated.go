package core

import "holon/node/core/replica"

// Release 0.1.0 had these in package core.
//
// Deprecated: use the same names in holon/node/core/replica.
type (
	HeldView       = replica.HeldView
	QuarantineView = replica.QuarantineView
)
