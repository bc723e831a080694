package storage

import (
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// The heir of a volume is the name that it is about to get, because a claim has been bound to it under that name.
// Until then, pods that have the volume must stop and those of the claim must wait.

// SetHeir names the heir of a volume; empty: it has none.
func (st *Storage) SetHeir(volume, heir string) {
	before := st.heirs[volume]
	if delete(st.heirs, volume); heir != "" {
		st.heirs[volume] = heir
	}
	if claim := st.ClaimOf(before); claim != nil {
		st.noteClaimants(claim.Key)
		st.env.Journal.Note(step.VolumesListed)
	}
}

// Heir is the heir of a volume; empty: it has none.
func (st *Storage) Heir(volume string) string { return st.heirs[volume] }

// inherits reports whether a volume here is yet to get this name.
func (st *Storage) inherits(name string) bool {
	for volume, heir := range st.heirs {
		if heir == name { // a listing that is made during the renaming may have neither name
			return !slices.Contains(st.local, name) && (st.changing[volume] || slices.Contains(st.local, volume))
		}
	}
	return false
}

// BindHeir gives a claim another volume, on this node. The one that it had stays where it is.
func (st *Storage) BindHeir(claim *state.Claim, volume string) error {
	return st.adopt(claim, state.Binding{Node: st.env.Node, Volume: volume, Round: claim.Round + 1})
}

// BeginRename notes that a renaming is ordered. The caller reports its outcome to Renamed.
func (st *Storage) BeginRename(volume string) { st.changing[volume] = true }

// Renamed takes that outcome. The runtime has listed the volumes again before it answers.
func (st *Storage) Renamed(volume string, err *runtime.Error) {
	var about state.Key
	if claim := st.ClaimOf(st.heirs[volume]); claim != nil {
		about = claim.Key
	}
	st.changed(volume, about, "VolumeFailedUndelete", err)
}
