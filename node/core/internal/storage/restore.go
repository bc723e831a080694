package storage

import (
	"cmp"
	"fmt"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
)

// A claim that is to be restored stays unbound until its volume exists, like any other. The order that makes
// the volume names the backup, and the volume appears only when it is complete. So a pod cannot start on
// part of the data, and after a crash the order is simply given again.

// Fill says what a volume that is yet to be made gets its data from. It is zero for an empty volume.
type Fill struct {
	Claim  state.Key
	Origin state.Origin
}

// FillOf is what the volume that Unmade has named is to be filled from.
func (st *Storage) FillOf(volume string) Fill {
	uid, _ := state.ClaimOfVolume(volume)
	claim := st.claims[st.uids.Key(uid)]
	if claim == nil || !claim.Restoring() || st.env.Ablate == step.RestoreRule {
		return Fill{}
	}
	return Fill{claim.Key, claim.Origin()}
}

// CheckRestores fails while a member would start the pods of a restored claim with an empty volume.
func (st *Storage) CheckRestores() error {
	if old := st.roster.Levels.TooOld(state.DataLevel); len(old) > 0 {
		return fmt.Errorf("%w: restoring is not supported by the version of holon on %s, which would start pods with empty volumes; "+
			"update it there first, see holon status", step.ErrInvalid, strings.Join(old, ", "))
	}
	return nil
}

// Restore unbinds a claim, which stops its pods, and has its next volume filled from a backup.
// The volume that it had stays on its node, unused, until a user removes it. borrower finds who mounts it as a hostPath.
func (st *Storage) Restore(key state.Key, backup, class string, borrower func(volume string) state.Key) error {
	at := st.Locate(key)
	claim := at.Claim
	if claim == nil {
		return step.ErrNotFound
	}
	if err := st.CheckRestores(); err != nil {
		return err
	}
	switch {
	case at.Volume.BindMount() != "": // the node shows the new volume at that path, and sets the old files aside
	case at.Volume != nil || at.Waits != "" || claim.Written():
		return fmt.Errorf("%w: %s uses a PersistentVolume that you defined, and holon does not replace what is in those; "+
			"restore into a new claim with --as", step.ErrStays, key)
	case claim.Node != "" && !st.Lost(claim) && borrower(claim.Volume) != "":
		return fmt.Errorf("%w: %s mounts the directory of %s as a hostPath, and would go on with the old data; remove it first",
			step.ErrStays, borrower(claim.Volume), key)
	}
	if err := st.reclass(claim, class); err != nil || claim.Restore == backup { // the command was interrupted, and is given again
		return err
	}
	st.env.Info(key, "Restoring", "its next volume is filled from backup %s", backup)
	return st.setBinding(claim, state.Binding{Round: claim.Round + 1, From: cmp.Or(claim.Node, claim.From), Restore: backup})
}

// reclass gives a claim's next volume one of holon's own classes, unless it is of that kind anyway.
func (st *Storage) reclass(claim *state.Claim, class string) error {
	replicated := class == valid.ReplicatedClass
	if class == "" || replicated == st.Replicates(claim) {
		return nil
	}
	if replicated {
		if _, err := st.Converted(&state.Claim{}, claim.NextVolume()); err != nil {
			return err
		}
	}
	return st.env.Set(claim.Key, claim.UID, map[string][]byte{state.ClaimClass: state.EncodeRegister(class)})
}
