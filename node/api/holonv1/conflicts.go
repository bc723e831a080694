package holonv1

// Settlement is what a user decides about one conflict.
type Settlement struct {
	Field string `json:"field"`
	// Loser is the index of the version to take; nil keeps the winner.
	Loser *int `json:"loser,omitempty"`
}

// KeepWinner stands for the winner of a conflict.
const KeepWinner = -1

// Compaction asks that what removed fields hold of an object is freed.
type Compaction struct {
	Recreate bool `json:"recreate"`
}

// Compacted is the answer to a Compaction.
type Compacted struct {
	UID string `json:"uid"`
}
