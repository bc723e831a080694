package storage

import (
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/pod"
	"holon/runtime"
)

// The trash removes the volumes of deleted claims. Any other unused volume stays until a user removes it.

// freedAfter is how long a file system may take to count the blocks of removed files as free.
const freedAfter = 3 * time.Second

// removalRetry is the pause after a removal that failed.
const removalRetry = pod.RetryMax

// The states of a KeptVolume.
const (
	VolumeBound   = "bound"
	VolumeCopy    = "copy"    // of a replicated volume, whose primary is another node
	VolumeUnused  = "unused"  // its claim is bound elsewhere, or unknown here
	VolumeGoes    = "going"   // its claim was deleted, or a user removes it
	VolumeDeleted = "deleted" // its claim was deleted, and it stays for a while
	VolumeMoved   = "moved"   // it is the copy that a move has left behind
	VolumeAway    = "node unreachable"
	VolumeLost    = "lost"    // its node has left
	VolumeGone    = "missing" // its node is there, and does not have it
)

// KeptVolume is a volume, for users.
type KeptVolume struct {
	Node  string
	Name  string
	State string
	Claim state.Key // that it is of, as far as it is known
	InUse bool      // a pod here has it
	// Keep is how long it stays once its claim is deleted, and Deleted is set while it can be undeleted after that.
	Keep    time.Duration
	Deleted *Deleted
}

// Deleted describes the volume of a deleted claim.
type Deleted struct {
	Left  time.Duration
	Bound bool     // it had the claim's data, and is no copy that was left over
	UIDs  []string // of the claims that its data has belonged to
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

// Fate is what becomes of a volume here.
func (st *Storage) Fate(name string) (v KeptVolume) {
	v = KeptVolume{Node: st.env.Node, Name: name, State: VolumeUnused}
	uid, ok := state.ClaimOfVolume(name)
	if !ok {
		return v
	}
	key := st.uids.Key(uid)
	if heir := st.ClaimOf(st.heirs[name]); heir != nil {
		key = heir.Key
	}
	claim := st.claims[key]
	v.Claim = key
	switch {
	case st.heirs[name] != "":
		v.State = VolumeBound
	case st.uids.Buried(uid, st.env.Records.Purged):
		v.State = VolumeGoes
	case claim != nil && claim.Node == st.env.Node && claim.Volume == name:
		v.State = VolumeBound
	case claim != nil && claim.Replicated() && claim.Volume == name:
		v.State = VolumeCopy
	case claim != nil && claim.Supersedes(st.env.Node, name):
		v.State = VolumeMoved
	}
	return v
}

// MayChange reports whether a volume may be removed or renamed now without a user waiting for it.
func (st *Storage) MayChange(name string) bool { return st.retryAt == 0 && !st.changing[name] }

// Changing reports whether a volume is being removed or renamed.
func (st *Storage) Changing(name string) bool { return st.changing[name] }

// Freeing reports whether a sample of the free space may not show all removals yet.
func (st *Storage) Freeing() bool {
	return len(st.changing) > 0 || st.freedAt != 0 && st.env.Now < st.freedAt+freedAfter
}

// Discarded takes the outcome of a removal.
func (st *Storage) Discarded(name string, err *runtime.Error) {
	st.changed(name, st.Fate(name).Claim, "VolumeFailedDelete", err)
	if err == nil {
		st.freedAt = st.env.Now
		st.local = slices.DeleteFunc(st.local, func(n string) bool { return n == name })
	}
}

// changed ends an order about a volume. Its first failure is reported with a reason.
func (st *Storage) changed(name string, about state.Key, reason string, err *runtime.Error) {
	delete(st.changing, name)
	st.env.Journal.Note(step.StorageChanged)
	if err == nil {
		delete(st.failed, name)
		return
	}
	st.retryAt = st.env.Now + removalRetry
	st.env.Failing("", "VolumeNotTidied", removalRetry, name+": "+err.Error())
	if !st.failed[name] {
		st.failed[name] = true
		st.env.Warn(about, reason, "%v", err)
	}
}

// Remove deletes a volume that no claim is bound to. If discard is true, the caller orders that
// and reports the outcome to Discarded.
func (st *Storage) Remove(name string, inUse InUse) (discard bool, err error) {
	v := st.Fate(name)
	switch {
	case !slices.Contains(st.local, name):
		return false, fmt.Errorf("%w: %s has no volume %s", step.ErrNotFound, st.env.Node, name)
	case v.State == VolumeBound:
		return false, fmt.Errorf("%w: it contains the data of %s; delete the claim, or give up its data with 'holon volume abandon'", step.ErrStays, v.Claim)
	case v.State == VolumeCopy && !st.serves(st.claims[v.Claim]) && st.env.Ablate != step.SpareRule:
		return false, fmt.Errorf("%w: it is a copy of %s, and may be the only one while its primary does not work", step.ErrStays, v.Claim)
	case inUse(name):
		return false, fmt.Errorf("%w: a pod on %s is using it", step.ErrStays, st.env.Node)
	case st.changing[name]:
		return false, nil
	}
	st.changing[name] = true
	st.env.Info(v.Claim, "VolumeDelete", "removing volume %s from %s", name, st.env.Node)
	return true, nil
}

// List lists the volumes of this node, and those of other nodes to which claims are bound.
func (st *Storage) List(inUse InUse) []KeptVolume {
	list := make([]KeptVolume, 0, len(st.local))
	for _, name := range st.local {
		v := st.Fate(name)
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
