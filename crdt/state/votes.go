package state

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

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

// Renewed reports whether a record has changed only by renewals of a lock that the voters hold: in its time of renewal, or in
// annotations that are not holon's. Nothing in holon acts on those, and gets and writes go by the voters' value.
func Renewed(key Key, before, after *crdt.Record) bool {
	return before != nil && after != nil && MayLock(key.Resource()) && before.Live() != nil && maps.EqualFunc(before.Objects, after.Objects, renewed)
}

// renewed also holds for an object that was deleted and still is.
func renewed(was, is *crdt.Object) bool {
	if was.Dead != nil || is.Dead != nil {
		return was.Dead != nil && is.Dead != nil
	}
	if !Agreed(was) || bytes.Equal(was.Registers[AgreedPath].Value, is.Registers[AgreedPath].Value) {
		return false
	}
	for path, r := range is.Registers {
		old := was.Registers[path].Value
		if (len(r.Siblings) > 0 || !bytes.Equal(r.Value, old)) && !changesAtRenewal(path) && (path != "/spec" || !sameButForRenewTime(old, r.Value)) {
			return false
		}
	}
	return true
}

func changesAtRenewal(path string) bool {
	annotation, isAnnotation := strings.CutPrefix(path, "/metadata/annotations/")
	return path == AgreedPath || strings.HasPrefix(path, "/metadata/managedFields") || isAnnotation && !strings.Contains(annotation, "holon.dev")
}

// sameButForRenewTime compares two specs of a Lease, each of which is a single register.
func sameButForRenewTime(a, b []byte) bool {
	var was, is map[string]any
	if json.Unmarshal(a, &was) != nil || json.Unmarshal(b, &is) != nil {
		return false
	}
	delete(was, "renewTime")
	delete(is, "renewTime")
	return reflect.DeepEqual(was, is)
}
