package view

import "time"

// Replicated is a replicated volume, as one node sees it.
type Replicated struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	Volume    string `json:"volume"`
	Size      int64  `json:"sizeBytes"`
	// Health is Healthy, Degraded, Waiting or NeedsPromotion, or with all copies in step NearlyFull, Full or ReadOnly.
	// Why says what is missing, unless it is Healthy.
	Health string `json:"health"`
	Why    string `json:"why,omitempty"`
	// Wanted and InStep count the primary too.
	Wanted   int    `json:"copiesWanted"`
	InStep   int    `json:"copiesInStep"`
	Mode     string `json:"mode"`
	Failover string `json:"failover"`
	// MinCopies is on how many disks a write has to be.
	MinCopies int `json:"minCopies,omitempty"`
	// DelaySeconds is how long the primary is silent before a copy takes over.
	DelaySeconds float64 `json:"delaySeconds,omitempty"`
	// Images has the primary first, also while that is away.
	Images []Replica `json:"copies"`
}

// Replica is one node's image of a replicated volume.
type Replica struct {
	Node string `json:"node"`
	// State is a state.ReplicaState.
	State   string `json:"state"`
	Lag     int64  `json:"lagBytes,omitempty"`
	Percent int    `json:"percent,omitempty"` // of catching up
	// TakesOver says that the voters would let it become the primary.
	TakesOver bool `json:"takesOver,omitempty"`
	// Written is when it was last written, by its node's clock. It is zero while it is in use.
	Written time.Time `json:"written,omitzero"`
	// Differs are the offsets at which the last scrub has found another content than on the primary.
	Differs []int64 `json:"differs,omitempty"`
	Problem string  `json:"problem,omitempty"`
}
