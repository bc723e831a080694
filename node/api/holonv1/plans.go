package holonv1

import (
	"holon/crdt/state"
	"holon/node/api/view"
)

// Why is the answer to `holon why`.
type Why struct {
	Kind      string    `json:"kind"`
	Namespace string    `json:"namespace,omitempty"`
	Name      string    `json:"name"`
	Node      string    `json:"answeredBy"` // the node whose view this is
	Scheduler string    `json:"scheduler"`
	Standbys  []string  `json:"standbys"`
	Majority  bool      `json:"majorityView"`
	Slots     []WhySlot `json:"slots"`
	Reasons   []string  `json:"reasons"` // for the workload as a whole
	// Pods are those that a Service selects, each with whether it gets connections, and why.
	Pods []string `json:"pods,omitempty"`
	// Volumes are the replicated ones of a workload's pods, or that of a claim.
	Volumes []view.Replicated `json:"volumes,omitempty"`
}

// WhySlot explains one slot of a workload.
type WhySlot struct {
	Index   state.SlotIndex `json:"index"`
	Home    string          `json:"home,omitempty"`
	Term    uint64          `json:"term,omitempty"`
	StandIn string          `json:"standIn,omitempty"` // while it stands in
	Runs    []string        `json:"runs"`              // "web-abc-x1y2z on n3: Running", and why what does not run does not
	Reasons []string        `json:"reasons"`
	// Holder is the node in reach that holds the slot's lease, if its workload runs at most once.
	Holder string `json:"leaseHolder,omitempty"`
	Fence  uint64 `json:"fence,omitempty"`
}

// RebalanceMovesMax bounds what one rebalance may ask for.
const RebalanceMovesMax = 1000

// RebalanceRequest asks for at most MaxMoves moves, or for what they would be.
type RebalanceRequest struct {
	MaxMoves int  `json:"maxMoves"`
	DryRun   bool `json:"dryRun,omitempty"`
}

// Rebalanced is the answer to `holon rebalance`.
type Rebalanced struct {
	Node   string `json:"answeredBy"`
	DryRun bool   `json:"dryRun,omitempty"`
	Moves  []Move `json:"moves"`
}

// Move is a slot that gets another home.
type Move struct {
	Kind      string          `json:"kind"`
	Namespace string          `json:"namespace"`
	Name      string          `json:"name"`
	Slot      state.SlotIndex `json:"slot"`
	From      string          `json:"from"`
	To        string          `json:"to"`
	Why       string          `json:"why"`
}

// WhatIf is the answer to `holon what-if`.
type WhatIf struct {
	Node string   `json:"answeredBy"`
	Lose []string `json:"lose"`
	// Majority: more than half of the members would be seen, so homes would move.
	Majority bool   `json:"majorityView"`
	Fits     bool   `json:"fits"` // every slot would run somewhere
	Slots    []Fate `json:"slots"`
	// NoQuorum: the voters would have no majority.
	NoQuorum bool `json:"noQuorum,omitempty"`
	// Data are the claims whose only data is on these nodes, and BackupTargets those that are directories on them.
	Data          []LostData `json:"data"`
	BackupTargets []string   `json:"backupTargets,omitempty"`
	// Unsaved are the paths there that pods mount without a claim.
	Unsaved []Unsaved `json:"unsaved,omitempty"`
	// Replicated are the replicated volumes that have an image on these nodes.
	Replicated []VolumeFate `json:"replicated,omitempty"`
}

// Fate is what would become of a slot that a lost node runs. State is moves, waits
// (nobody has room or fits), stays (with its lost home) or stopped.
type Fate struct {
	Kind      string          `json:"kind"`
	Namespace string          `json:"namespace"`
	Name      string          `json:"name"`
	Slot      state.SlotIndex `json:"slot"`
	From      string          `json:"from"`
	To        string          `json:"to,omitempty"`
	StandIn   bool            `json:"standIn,omitempty"` // and not for good
	State     string          `json:"state"`
	Why       string          `json:"why"`
}

// VolumeFate is what would become of a replicated volume. State is degraded, fails over, needs promotion, stays, writes wait or lost.
type VolumeFate struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	State     string `json:"state"`
	From      string `json:"from"` // its primary
	// To would take over by itself, AfterSeconds after the primary fell silent.
	To           string  `json:"to,omitempty"`
	AfterSeconds float64 `json:"afterSeconds,omitempty"`
	// Left are the nodes that would still have a usable image.
	Left []string `json:"left,omitempty"`
	Why  string   `json:"why"`
}

// LostData is a claim whose data is on a node that a what-if loses.
type LostData struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	Node      string `json:"node"`
	Path      string `json:"path,omitempty"` // of the bind mount that the claim stands for
	// LastGood is the newest backup that is not lost with the nodes. Without one, all of the data would be gone.
	LastGood *LastBackup `json:"lastGood,omitempty"`
}
