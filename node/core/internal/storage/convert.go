package storage

import (
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
)

// A conversion is a Rebinding to a copy of the claim's own files, in the other kind of volume. Package move decides whether
// it may begin, and stops the pods for it.

// Converted is the name of the other kind of volume than the claim has, for a later round. It fails if there is no such kind.
func (st *Storage) Converted(claim *state.Claim, volume string) (string, error) {
	if claim.Replicated() {
		return volume, nil
	}
	if replicated, _ := st.class(valid.ReplicatedClass); !replicated {
		return "", fmt.Errorf("%w: the StorageClass %s is one that you have stored, and hides holon's own; delete it first", step.ErrStays, valid.ReplicatedClass)
	}
	return st.Founded(volume), st.checkLevel(st.Founded(volume))
}

// Readable fails unless the files of a claim are on this node, and still those of a Binding.
func (st *Storage) Readable(claim *state.Claim, b state.Binding) error {
	switch {
	case claim.Binding != b:
		return fmt.Errorf("%w: %s has other data now, or another primary", step.ErrStays, claim.Key)
	case !slices.Contains(st.local, claim.Volume):
		return fmt.Errorf("%w: the data of %s is missing on %s", step.ErrStays, claim.Key, st.env.Node)
	case claim.Replicated() && !st.images[claim.Volume].Mounted: // a copy may be about to take over
		return fmt.Errorf("%w: the volume of %s is not mounted on %s; see 'holon volume ls'", step.ErrStays, claim.Key, st.env.Node)
	}
	return nil
}

// EndConversion releases a claim. If the second half of its rebinding has not reached the core, BringBack takes that over.
func (st *Storage) EndConversion(key state.Key) {
	held := st.HeldFor(key, ForConversion) // also by a repair, after which the kind is the same
	st.Hold(key, ForConversion, false)
	if claim := st.ClaimOf(st.awaited); claim != nil && claim.Key == key && (held || state.Replicated(st.awaited) != claim.Replicated()) {
		st.awaited = ""
	}
}

// convertedHere reports whether a conversion has made its volume, and was cut short before the claim was bound to it. BringBack
// does that, and whatever a pod wrote to the old volume until then would be left behind.
func (st *Storage) convertedHere(claim *state.Claim) bool {
	return claim != nil && claim.Node == st.env.Node && slices.ContainsFunc(st.local, func(volume string) bool {
		if claim.LaterRound(volume) == 0 || state.Replicated(volume) == claim.Replicated() {
			return false
		}
		_, why := st.rightful(claim, volume)
		return why != ""
	})
}

// adopt binds a claim to a volume that exists. If that is of the other kind, the claim gets the class that says so, in the same batch.
func (st *Storage) adopt(claim *state.Claim, b state.Binding) error {
	if b.Replicated() && !claim.Replicated() {
		if err := st.takeParameters(claim); err != nil {
			return err
		}
	}
	if err := st.setBinding(claim, b); err != nil {
		return err
	}
	if replicated, _ := st.classOf(claim); b.Replicated() == replicated || claim.Node != "" && b.Replicated() == claim.Replicated() {
		return nil
	}
	class := valid.LocalClass
	if b.Replicated() {
		class = valid.ReplicatedClass
	}
	if err := st.env.Set(claim.Key, claim.UID, map[string][]byte{state.ClaimClass: state.EncodeRegister(class)}); err != nil {
		st.env.Warn(claim.Key, "NotWritten", "cannot record that its class is %s now: %v", class, err) // it has the volume all the same
	}
	return nil
}
