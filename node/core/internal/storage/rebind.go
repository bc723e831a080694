package storage

import (
	"fmt"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// An import or a restore gives a claim other data, which is complete on this node. The shell asks for
// the name of a later round, renames the data to it, and has the claim bound. The rename is what counts: after a
// crash, BringBack finds the volume and binds it. The volume that the claim had stays where it is, unused.

// Rebinding names a claim that is to get other data.
type Rebinding struct {
	Claim state.Key
	UID   crdt.UID // zero: whichever claim has that name
	// Converts is set if the data is a copy of the claim's own, which is to be the other kind of volume. It names the original.
	Converts state.Binding
	// Repairs says that the copy is one of its image instead, and stays replicated. The original is not mounted meanwhile.
	Repairs bool
}

// Rebindable finds a claim whose data may be replaced.
func (st *Storage) Rebindable(r Rebinding) (*state.Claim, error) {
	at := st.Locate(r.Claim)
	switch claim := at.Claim; {
	case claim == nil:
		return nil, step.ErrNotFound
	case r.UID != crdt.UID{} && r.UID != claim.UID:
		return nil, fmt.Errorf("%w: %s was deleted and created again meanwhile; try again", step.ErrStays, r.Claim)
	case at.Volume != nil || at.Waits != "" || claim.Written():
		return nil, fmt.Errorf("%w: %s uses a PersistentVolume that you define, and holon does not replace what is in those; "+
			"use another claim, or copy the files into that directory", step.ErrStays, r.Claim)
	case r.Repairs && claim.Binding == r.Converts:
	case r.Converts != state.Binding{}:
		return claim, st.Readable(claim, r.Converts)
	}
	return at.Claim, nil
}

// BeginRebind names the volume that the new data shall be. The caller must call EndRebind, and does one at a time.
func (st *Storage) BeginRebind(r Rebinding) (volume string, err error) {
	claim, err := st.Rebindable(r)
	if err != nil {
		return "", err
	}
	round := claim.Round
	for _, name := range st.local {
		round = max(round, claim.LaterRound(name))
	}
	// The next round is left to a move or an abandon that has not been heard of here. So the new data wins over
	// those, and is never taken for the volume that they name.
	if volume = claim.VolumeOfRound(round + 2); r.Converts == (state.Binding{}) {
		volume = st.ofClass(claim, volume)
	} else if r.Repairs {
		volume = st.Founded(volume)
	} else if volume, err = st.Converted(claim, volume); err != nil {
		return "", err
	}
	if err := st.checkLevel(volume); err != nil {
		return "", err
	}
	st.awaited = volume
	return volume, nil
}

// EndRebind binds the claim to the volume that BeginRebind named, and returns where its data was before.
// reason and what are those of the Event.
func (st *Storage) EndRebind(r Rebinding, reason, what string) (before state.Binding, err error) {
	volume := st.awaited
	st.awaited = ""
	if !slices.Contains(st.local, volume) {
		return before, fmt.Errorf("%w: the runtime of %s has not listed volume %s yet; the claim gets it when it does", step.ErrStays, st.env.Node, volume)
	}
	claim, err := st.Rebindable(r)
	if err != nil {
		return before, err
	}
	round := claim.LaterRound(volume)
	if round == 0 {
		return before, fmt.Errorf("%w: %s got other data meanwhile; this data is kept as the unused volume %s/%s", step.ErrStays, r.Claim, st.env.Node, volume)
	}
	before = claim.Binding
	if err := st.adopt(claim, state.Binding{Node: st.env.Node, Volume: volume, Round: round}); err != nil {
		return before, err
	}
	st.env.Info(r.Claim, reason, "its data is now %s, in volume %s on %s", what, volume, st.env.Node)
	return before, nil
}
