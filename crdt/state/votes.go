package state

import (
	"slices"

	"holon/crdt"
)

// Votes tells other nodes which set of voters this one knows, so that they can send it a newer one. It is zero until it knows any.
type Votes struct {
	// Generation, Origin and Epoch name the newest set of voters that the node knows. See quorum.Era.
	Generation uint32 `cbor:"1,keyasint,omitempty"`
	Origin     uint64 `cbor:"2,keyasint,omitempty"`
	Epoch      uint64 `cbor:"3,keyasint,omitempty"`
	// Resigns says that the node is about to leave the cluster, so another one should vote in its place.
	Resigns bool `cbor:"4,keyasint,omitempty"`
}

// FenceEnv is the variable in which the containers of a pod that runs at most once find its fencing number.
const FenceEnv = "HOLON_FENCE"

// AwaitsLease is the reason of a pod that may start only under a lease, and has none yet.
const AwaitsLease = "WaitingForLease"

// AgreedPath is the hidden register of a lock that mirrors what the voters have chosen.
const AgreedPath = "#agreed"

// Agreed reports whether the voters have ever held an object, which may be nil.
func Agreed(o *crdt.Object) bool { return o != nil && o.Registers[AgreedPath].Value != nil }

// MayLock reports whether the voters can hold the objects of a resource.
func MayLock(resource string) bool {
	return resource == Leases || resource == ConfigMaps || resource == Endpoints
}

// DiskFails reports whether a node says that it cannot store anything. s may be nil.
func (s *NodeStatus) DiskFails() bool {
	return s != nil && slices.ContainsFunc(s.Conditions, func(c Condition) bool { return c.Reason == DiskFailure })
}
