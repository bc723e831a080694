package holonv1

// DataKeyList is the answer to a list of data keys, oldest first.
type DataKeyList struct {
	Items []DataKeyInfo `json:"items"`
}

// DataKeyInfo describes a data key without the key.
type DataKeyInfo struct {
	ID string `json:"id"`
	// Newest: what is written from now on is sealed with this one.
	Newest bool `json:"newest,omitempty"`
	Here   bool `json:"here"` // this node has it
	// Lacking are the members that it was not wrapped for yet.
	Lacking []string `json:"lacking,omitempty"`
	// Sealed is how many Secrets of this node's store have a value under it.
	Sealed int `json:"sealed"`
}

// RotationPlan lists the members that have not left, by name.
type RotationPlan struct {
	Key     string           `json:"key"` // names the cluster key of the node that answers
	Members []RotationMember `json:"members"`
}

// RotationMember is one member in a RotationPlan.
type RotationMember struct {
	Name string       `json:"name"`
	Peer string       `json:"peer"`
	Fate RotationFate `json:"fate"`
	Key  string       `json:"key,omitempty"`  // that it runs with, if it has answered
	Self bool         `json:"self,omitempty"` // it is the node that answers
	// Barred: an earlier rotation has shut it out.
	Barred bool `json:"barred,omitempty"`
}

// RotationFate is what a rotation makes of a member.
type RotationFate string

// The fates.
const (
	GetsKeys  RotationFate = "getsKeys"
	IsShutOut RotationFate = "shutOut" // it does not answer
	TooOld    RotationFate = "tooOld"  // it answers, but its version cannot change keys
)

// RotationRequest asks for new keys. Keep are the peer IDs that a person has seen and agreed to, so a member that
// the thief admits meanwhile gets none.
type RotationRequest struct {
	Keep []string `json:"keep"`
}
