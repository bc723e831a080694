package storage

import "holon/crdt/state"

// A claim whose PersistentVolume is on an NFS server is bound to no node, so nothing here moves, backs up or removes its
// data. Its first pod still writes the pair down: or the claim would get another volume, or an empty one of holon's, if
// that one were deleted.

// bindRemote does so for a claim whose pod is about to start here.
func (st *Storage) bindRemote(claim *state.Claim, v *state.Volume) error {
	if claim.Remote == v.Name {
		return nil
	}
	if values := v.Taken(claim); values != nil {
		if err := st.env.Set(v.Key, v.UID, values); err != nil {
			return err
		}
	}
	return st.setBinding(claim, state.Binding{Remote: v.Name, Round: claim.Round})
}
