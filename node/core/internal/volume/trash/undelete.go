package trash

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

// The name of a volume contains the UID of its claim, so an undeleted volume needs a new name. The claim is bound
// to that name first, in the same batch as a note of it. Its pods then wait for the renaming, and none can start with an
// empty volume meanwhile. The renaming waits for the pods that still have the volume, and goes on after a crash.

// formersPath is the hidden register of a claim that lists the UIDs of the claims whose data it has got. A
// snapshot names a claim by its UID, and by these it finds the data however often that was undeleted since.
const formersPath = "#undeleted"

// formersMax bounds that list. The oldest are dropped.
const formersMax = 16

// Undeletion asks to bind a claim to a volume of this node.
type Undeletion struct {
	Volume string
	Claim  state.Key
	UID    crdt.UID // of the claim, as the asking node knows it; zero: there is none, and it is made again
	NewUID crdt.UID // for that case
}

// Undeleted is what an Undeletion has done.
type Undeleted struct {
	Volume   string        // the new name
	Replaced state.Binding // where the claim's data was before, and stays
}

// Undelete binds a claim to a volume that waits or is unused. It fails with step.ErrBehind if this node
// disagrees with the asking one about the claim.
func (t *Trash) Undelete(u Undeletion) (*Undeleted, error) {
	n, at := t.current(u.Volume), t.storage.Locate(u.Claim)
	if err := cmp.Or(t.checkVolume(&u, &n), t.checkClaim(&u, &n, at)); err != nil {
		return nil, err
	}
	claim := at.Claim
	if claim == nil {
		values, err := t.env.Kinds.Of(u.Claim).Flatten(n.object(cmp.Or(t.env.Timestamp(), step.UnknownTime)))
		if err == nil {
			err = t.env.Edits.Create(u.Claim, u.NewUID, values)
		}
		if claim = t.storage.Locate(u.Claim).Claim; err != nil || claim == nil {
			return nil, cmp.Or(err, fmt.Errorf("%w: what %s remembers of the claim is not valid", step.ErrInvalid, t.env.Node))
		}
	}
	uids, before := n.uids(u.Volume), t.notes[u.Volume]
	formers := map[string][]byte{formersPath: state.EncodeRegister(uids[max(len(uids)-formersMax, 0):])}
	if n.Claim, n.Heir = u.Claim, claim.HeirOf(u.Volume); state.Replicated(u.Volume) {
		n.Heir = t.storage.Founded(n.Heir)
	}
	t.put(u.Volume, n)
	if err := t.storage.BindHeir(claim, n.Heir); err != nil {
		t.put(u.Volume, before)
		return nil, err
	}
	t.env.Info(u.Claim, "VolumeUndeleted", "it has the data of volume %s on %s again", u.Volume, t.env.Node)
	if err := t.env.Set(u.Claim, claim.UID, formers); err != nil {
		t.env.Warn(u.Claim, "NotWritten", "cannot record where its data is from, so older snapshots will not find it: %v", err)
	}
	return &Undeleted{Volume: n.Heir, Replaced: claim.Binding}, nil
}

func (t *Trash) checkVolume(u *Undeletion, n *note) error {
	_, namespace, name := n.Claim.Split()
	switch {
	case !slices.Contains(t.storage.Local(), u.Volume) || state.WrittenVolume(u.Volume):
		return fmt.Errorf("%w: %s has no volume %s", step.ErrNotFound, t.env.Node, u.Volume)
	case t.storage.Fate(u.Volume).State == storage.VolumeBound:
		return fmt.Errorf("%w: %s/%s is bound to this volume already", step.ErrStays, namespace, name)
	case t.storage.Fate(u.Volume).State == storage.VolumeCopy:
		return fmt.Errorf("%w: it is a copy of the volume that %s/%s has now; see 'holon volume promote'", step.ErrStays, namespace, name)
	case t.storage.Incomplete(u.Volume):
		return fmt.Errorf("%w: the copy of %s on %s is not complete; take that of another node", step.ErrStays, u.Volume, t.env.Node)
	case n.Ended:
		return fmt.Errorf("%w: volume %s is being removed", step.ErrStays, u.Volume)
	case n.Claim != "" && n.Claim != u.Claim:
		return fmt.Errorf("%w: volume %s belongs to %s/%s, and can only be given to a claim of that name", step.ErrStays, u.Volume, namespace, name)
	case n.Claim == "" && t.run.InUse(u.Volume):
		return fmt.Errorf("%w: a pod on %s is using volume %s; delete that pod first", step.ErrStays, t.env.Node, u.Volume)
	}
	return nil
}

func (t *Trash) checkClaim(u *Undeletion, n *note, at storage.Location) error {
	_, namespace, name := u.Claim.Split()
	switch claim := at.Claim; {
	case claim == nil && u.UID != crdt.UID{}, claim != nil && claim.UID != u.UID:
		return fmt.Errorf("%w: %s and this node do not agree yet whether claim %s/%s exists", step.ErrBehind, t.env.Node, namespace, name)
	case claim == nil && n.Spec == nil:
		return fmt.Errorf("%w: %s does not remember what claim %s/%s looked like; create it, and then undelete again", step.ErrStays, t.env.Node, namespace, name)
	case claim == nil:
	case state.LifeOf(t.env.Records.Record(u.Claim).Live()).Deleting:
		return fmt.Errorf("%w: the present claim %s/%s is being deleted; try again when it is gone", step.ErrStays, namespace, name)
	default:
		_, err := t.storage.Rebindable(storage.Rebinding{Claim: u.Claim})
		return err
	}
	return nil
}

// passOn gives an undeleted volume its new name. arrived says that there is a volume of that name.
func (t *Trash) passOn(volume string, n note, arrived bool) {
	switch claim := t.storage.ClaimOf(n.Heir); {
	case t.storage.Changing(volume):
	case arrived:
		if heir := t.notes[n.Heir]; heir.Spec == nil && !heir.Ended { // its claim is deleted again already
			t.put(n.Heir, note{Claim: n.Claim, Labels: n.Labels, Annotations: n.Annotations, Spec: n.Spec, Formers: n.uids(volume), Bound: true})
		}
		t.put(volume, note{})
	case claim == nil || claim.Node != t.env.Node || claim.Volume != n.Heir: // it was deleted or bound elsewhere meanwhile
		n.Heir, n.Since = "", 0
		t.put(volume, n)
	case !slices.Contains(t.storage.Local(), volume): // the claim is lost until it is back
	case t.run.InUse(volume):
		t.needsPods = true
	case t.storage.MayChange(volume):
		t.run.RenameVolume(volume, n.Heir)
	}
}
