package storage

import "holon/crdt/state"

// Unused tells of the volumes here whose claims have gone on with other data, as after a split in which both sides bound them.
// Those of replicated volumes are in the status as images.
func (st *Storage) Unused() (list []state.Trouble) {
	for _, name := range st.local {
		if state.Replicated(name) || state.Unstaged(name) != name {
			continue
		}
		v := st.Fate(name)
		if claim := st.claims[v.Claim]; v.State == VolumeUnused && claim != nil && claim.Node != "" && claim.Node != st.env.Node {
			list = append(list, state.Trouble{Reason: "VolumeUnused", About: v.Claim, Text: st.env.Node + "/" + name})
		}
	}
	return list
}
