package holonv1

import "holon/crdt/state"

// Quorum is the answer to `holon quorum`.
type Quorum struct {
	Node    string `json:"answeredBy"`
	Members int    `json:"members"` // with witnesses
	// Voters is empty until the cluster has some. Next are those that are taking over from them.
	Voters []Voter `json:"voters"`
	Next   []Voter `json:"next,omitempty"`
	// InReach says that enough voters answer to agree on something, LostForGood that they never will again.
	InReach     bool `json:"inReach"`
	LostForGood bool `json:"lostForGood,omitempty"`
	// Awaits are the members for which a cluster without voters waits: to be in reach, or to be updated.
	Awaits     []string `json:"awaits,omitempty"`
	Recoveries uint32   `json:"recoveries,omitempty"`
	// CalmSeconds is for how much longer no pod gets a lease after a recovery.
	CalmSeconds int64 `json:"calmSeconds,omitempty"`
	// Pods are those that hold a lease or wait for one, as far as the user may list them.
	Pods []LeasedPod `json:"pods"`
}

// Voter is a member that votes.
type Voter struct {
	Name    string `json:"name"`
	InReach bool   `json:"inReach"`
	Lost    bool   `json:"lost,omitempty"` // for good: it has left, or no longer has the database with which it voted
	Witness bool   `json:"witness,omitempty"`
}

// LeasedPod is a pod that runs at most once. It has either a Fence or Waits.
type LeasedPod struct {
	Namespace string          `json:"namespace"`
	Name      string          `json:"name"`
	Slot      state.SlotIndex `json:"slot"`
	Node      string          `json:"node"`
	Fence     uint64          `json:"fence,omitempty"`
	Waits     string          `json:"waits,omitempty"` // for what, in words
	// Unheard says that its node is out of reach, so this is only what it said last.
	Unheard bool `json:"unheard,omitempty"`
}

// QuorumRecovery asks for new voters, or for who they would be.
type QuorumRecovery struct {
	DryRun bool `json:"dryRun,omitempty"`
	// AcceptTwoCopies must be set otherwise, so that no empty request recovers.
	AcceptTwoCopies bool `json:"acceptTwoCopies,omitempty"`
}

// QuorumRecovered is the answer to a QuorumRecovery.
type QuorumRecovered struct {
	Node   string   `json:"answeredBy"`
	DryRun bool     `json:"dryRun,omitempty"`
	Former []Voter  `json:"former"`
	Voters []string `json:"voters"`
}
