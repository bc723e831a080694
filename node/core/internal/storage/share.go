package storage

import (
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
)

// imagesShare is how many of a node's images one namespace may have, so that the others can still replicate their volumes.
const imagesShare = state.ImagesMax * 3 / 4

// OverShare says why a node takes no further image of a claim's namespace; empty if it does.
func (st *Storage) OverShare(node string, claim *state.Claim) string {
	if !st.catalog.Follows(defaults.StrictQuotas) {
		return ""
	}
	volumes := map[string]bool{}
	for _, c := range st.claims { // which also has those that the node has yet to report
		if c.Namespace == claim.Namespace && c.Replicated() && c.Key != claim.Key && (c.Node == node || slices.Contains(c.Custody.Nodes(), node)) {
			volumes[c.Volume] = true
		}
	}
	if s := st.roster.Statuses.Of(node); s != nil {
		for i := range s.Disks.Images { // which also has those of deleted claims
			name := s.Disks.Images[i].Volume
			uid, _ := state.ClaimOfVolume(name)
			if _, namespace, _ := st.uids.Key(uid).Split(); namespace == claim.Namespace {
				volumes[name] = true
			}
		}
	}
	if len(volumes) < imagesShare {
		return ""
	}
	return fmt.Sprintf("%s has %d replicated volumes of this namespace, and keeps the rest of its %d for others", node, len(volumes), state.ImagesMax)
}
