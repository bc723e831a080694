package storage

import (
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Purpose is why a claim is held. Purposes are bits, so that one who lets go does not do so for another.
type Purpose uint8

const (
	ForMove Purpose = 1 << iota
	ForBackup
	ForConversion
	ForTransfer
)

// Hold keeps the pods of a claim from running here, or lets them run again. It lasts until this daemon ends.
func (st *Storage) Hold(key state.Key, why Purpose, on bool) {
	if st.HeldFor(key, why) == on {
		return
	}
	if st.held[key] ^= why; st.held[key] == 0 {
		delete(st.held, key)
	}
	st.noteClaimants(key)
}

// HeldFor reports whether a claim is held for one purpose.
func (st *Storage) HeldFor(key state.Key, why Purpose) bool { return st.held[key]&why != 0 }

// Held reports whether one of a pod's claims is held, or one of its volumes has been unmounted under it.
func (st *Storage) Held(m Mounts) bool {
	return slices.ContainsFunc(m.Uses, func(use state.ClaimUse) bool {
		return st.held[use.Claim] != 0 || st.unmounted(m.Has[use.Volume]) || st.convertedHere(st.claims[use.Claim])
	})
}

// Vacates reports whether a pod has a volume that is about to be moved away, converted or renamed, which waits even for pods that have ended.
func (st *Storage) Vacates(m Mounts) bool {
	return slices.ContainsFunc(m.Uses, func(use state.ClaimUse) bool {
		return st.HeldFor(use.Claim, ForMove|ForConversion) || st.heirs[m.Has[use.Volume]] != "" || st.images[m.Has[use.Volume]].Renamed
	})
}

// HandOver binds a claim whose data is here to a node that has confirmed its copy.
func (st *Storage) HandOver(claim *state.Claim, to string) error {
	return st.setBinding(claim, claim.MovedTo(to))
}

// ObserveStaged takes the runtime's list of the volumes that are staged here.
func (st *Storage) ObserveStaged(volumes []string) {
	if !slices.Equal(st.staged, volumes) {
		st.staged = volumes
		st.env.Journal.Note(step.VolumesListed)
	}
}

// Local are the volumes on this node, and Staged those that are being written or wait for their
// binding. The lists are shared: read only.
func (st *Storage) Local() []string  { return st.local }
func (st *Storage) Staged() []string { return st.staged }

// ClaimOf finds the claim that a volume was made for; nil if it is deleted or unknown.
func (st *Storage) ClaimOf(volume string) *state.Claim {
	uid, _ := state.ClaimOfVolume(volume)
	if claim := st.claims[st.uids.Key(uid)]; claim != nil && claim.Had(volume) {
		return claim
	}
	return nil
}

// Deleted reports whether the claim that a volume was made for is known to have been deleted.
func (st *Storage) Deleted(volume string) bool {
	uid, ok := state.ClaimOfVolume(volume)
	return ok && st.uids.Buried(uid, st.env.Records.Purged)
}

// Arrived reports whether a claim's data has been handed over to this node, and is still staged.
func (st *Storage) Arrived(claim *state.Claim) bool {
	return claim != nil && claim.Moved() && claim.Node == st.env.Node && slices.Contains(st.staged, claim.Staged()) && !slices.Contains(st.local, claim.Volume)
}

// Arriving reports whether one of a pod's volumes is here, and is about to get its name.
func (st *Storage) Arriving(m Mounts) bool {
	return slices.ContainsFunc(m.Uses, func(use state.ClaimUse) bool {
		claim := st.claims[use.Claim]
		return st.Arrived(claim) || claim != nil && st.inherits(claim.Volume)
	})
}
