package storage

import (
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/pod"
	"holon/runtime"
)

// A volume on this node is removed once its claim is known to have been deleted and no pod
// here has it. Any other unused volume stays until a user removes it.

// removalRetry is the pause after a removal that failed.
const removalRetry = pod.RetryMax

// The states of a KeptVolume.
const (
	VolumeBound  = "bound"
	VolumeUnused = "unused" // its claim is bound elsewhere, or unknown here
	VolumeGoes   = "going"  // its claim was deleted
	VolumeAway   = "node unreachable"
	VolumeLost   = "lost"    // its node has left
	VolumeGone   = "missing" // its node is there, and does not have it
)

// KeptVolume is a volume, for users.
type KeptVolume struct {
	Node  string
	Name  string
	State string
	Claim state.Key // that it is of, as far as it is known
	InUse bool      // a pod here has it
}

// InUse reports whether a pod on this node has a volume, or is being created with it.
type InUse func(volume string) bool

// Observe takes the runtime's list of volumes; nil if it was not asked.
func (st *Storage) Observe(volumes []string) {
	if volumes != nil && (st.local == nil || !slices.Equal(st.local, volumes)) {
		st.local = volumes
		st.env.Journal.Note(step.VolumesListed)
	}
}

// volumeFate is what becomes of a volume here.
func (st *Storage) volumeFate(name string) (v KeptVolume) {
	v = KeptVolume{Node: st.env.Node, Name: name, State: VolumeUnused}
	uid, ok := state.ClaimOfVolume(name)
	if !ok {
		return v
	}
	key := st.uids.Key(uid)
	claim := st.claims[key]
	v.Claim = key
	switch {
	case st.uids.Buried(uid, st.env.Records.Purged):
		v.State = VolumeGoes
	case claim != nil && claim.Node == st.env.Node && claim.Volume == name:
		v.State = VolumeBound
	}
	return v
}

// Tidy reclaims claims whose data has turned up here, and returns the volumes that are to be removed now.
// The caller reports each outcome to Discarded.
func (st *Storage) Tidy(inUse InUse) (discard []string) {
	for _, name := range st.local {
		if v := st.volumeFate(name); st.retryAt == 0 && v.State == VolumeGoes && !st.removing[name] && !inUse(name) {
			st.beginRemoval(v)
			discard = append(discard, name)
		}
	}
	st.bringBack()
	return discard
}

func (st *Storage) beginRemoval(v KeptVolume) {
	st.removing[v.Name] = true
	st.env.Info(v.Claim, "VolumeDelete", "removing volume %s from %s", v.Name, st.env.Node)
}

// Discarded takes the outcome of a removal.
func (st *Storage) Discarded(name string, err *runtime.Error) {
	delete(st.removing, name)
	st.env.Journal.Note(step.StorageChanged)
	if err == nil {
		delete(st.failed, name)
		st.local = slices.DeleteFunc(st.local, func(n string) bool { return n == name })
		return
	}
	st.retryAt = st.env.Now + removalRetry
	if !st.failed[name] {
		st.failed[name] = true
		st.env.Warn(st.volumeFate(name).Claim, "VolumeFailedDelete", "%v", err)
	}
}

// Remove deletes an unused volume at a user's request. If discard is true, the caller orders that
// and reports the outcome to Discarded.
func (st *Storage) Remove(name string, inUse InUse) (discard bool, err error) {
	v := st.volumeFate(name)
	switch {
	case !slices.Contains(st.local, name):
		return false, fmt.Errorf("%w: %s has no volume %s", step.ErrNotFound, st.env.Node, name)
	case v.State == VolumeBound:
		return false, fmt.Errorf("%w: it contains the data of %s; delete the claim, or give up its data with 'holon volume abandon'", step.ErrStays, v.Claim)
	case inUse(name):
		return false, fmt.Errorf("%w: a pod on %s is using it", step.ErrStays, st.env.Node)
	case st.removing[name]:
		return false, nil
	}
	st.beginRemoval(v)
	return true, nil
}

// List lists the volumes of this node, and those of other nodes to which claims are bound.
func (st *Storage) List(inUse InUse) []KeptVolume {
	list := make([]KeptVolume, 0, len(st.local))
	for _, name := range st.local {
		v := st.volumeFate(name)
		v.InUse = inUse(name)
		list = append(list, v)
	}
	for _, key := range step.SortedKeys(st.claims) {
		claim := st.claims[key]
		v := KeptVolume{Node: claim.Node, Name: claim.Volume, State: VolumeAway, Claim: key}
		switch m, member := st.roster.Member(claim.Node); {
		case claim.Node == "" || claim.Written():
			continue
		case claim.Node == st.env.Node:
			if !st.lacks(claim.Node, claim.Volume) {
				continue // it is listed above
			}
			v.State = VolumeGone
		case !member || m.Left:
			v.State = VolumeLost
		}
		list = append(list, v)
	}
	return list
}
