package move

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

// A conversion copies the files of a claim into the other kind of volume, on the same node. The shell drives it:
//
//	Convert (pods run, first pass) -> Convert with Stop, until Stopped (last pass) -> the two steps of a rebinding -> EndConversion
//
// Nothing of it is stored but the new binding, so the pods run again on the old volume after any failure, and after a crash.
// A repair takes the same steps, but stops the pods first, and has the volume unmounted.

// Conversion asks whether a claim can get the other kind of volume. After the first answer, it has the Rebinding of that.
type Conversion struct {
	storage.Rebinding
	Replicated bool // the kind that is wanted
	Stop       bool // the pods
}

// Converting is the answer.
type Converting struct {
	storage.Rebinding
	Size    int64 // of the claim's image, if it had one
	Stopped bool  // no pod has the volume, and none gets it until EndConversion
}

// Convert fails if a conversion cannot begin or go on.
func (rl *Relocator) Convert(c Conversion) (*Converting, error) {
	claim, err := rl.storage.Rebindable(c.Rebinding)
	if err != nil {
		return nil, err
	}
	if why := rl.unconvertible(claim, c); why != "" {
		return nil, fmt.Errorf("%w: %s", step.ErrStays, why)
	}
	if c.Repairs {
		return rl.repair(claim, c.Stop)
	}
	if err := rl.storage.Readable(claim, claim.Binding); err != nil {
		return nil, err
	}
	if _, err := rl.storage.Converted(claim, claim.NextVolume()); err != nil {
		return nil, err
	}
	if c.Stop {
		rl.storage.Hold(claim.Key, storage.ForConversion, true)
	}
	r := storage.Rebinding{Claim: claim.Key, UID: claim.UID, Converts: claim.Binding}
	return &Converting{Rebinding: r, Size: claim.ImageSize(), Stopped: c.Stop && !rl.run.InUse(claim.Volume)}, nil
}

func (rl *Relocator) repair(claim *state.Claim, stop bool) (*Converting, error) {
	unmounted, err := rl.custody.Repair(claim, stop)
	if err != nil {
		return nil, err
	}
	if stop {
		rl.storage.Hold(claim.Key, storage.ForConversion, true)
	}
	r := storage.Rebinding{Claim: claim.Key, UID: claim.UID, Converts: claim.Binding, Repairs: true}
	return &Converting{Rebinding: r, Size: claim.ImageSize(), Stopped: unmounted}, nil
}

// EndConversion lets the pods of a claim run again.
func (rl *Relocator) EndConversion(claim state.Key) {
	rl.storage.EndConversion(claim)
	rl.custody.EndRepair(claim)
}

func (rl *Relocator) unconvertible(claim *state.Claim, c Conversion) string {
	me, key, replicated := rl.env.Node, claim.Key, c.Replicated
	switch {
	case c.Repairs && !claim.Replicated():
		return fmt.Sprintf("%s has no replicated volume, so its file system is that of a node's disk; check that with fsck", key)
	case claim.Node == "":
		return fmt.Sprintf("%s has no data yet; delete it, and create it with the other class", key)
	case claim.Replicated() && replicated && !c.Repairs:
		return fmt.Sprintf("the volume of %s is replicated already", key)
	case !claim.Replicated() && !replicated:
		return fmt.Sprintf("the volume of %s is local already", key)
	case claim.Node != me:
		return fmt.Sprintf("the data of %s is on %s, not on %s", key, claim.Node, me)
	case !rl.plan.Settled() || !rl.run.Observed():
		return me + " has just started; try again in a moment"
	case rl.Moving(key):
		return fmt.Sprintf("%s is being moved; try again after that", key)
	case rl.plan.Borrower(claim.Volume) != "": // it would go on writing into the old volume
		return fmt.Sprintf("%s mounts the directory of %s as a hostPath", rl.plan.Borrower(claim.Volume), key)
	case rl.run.FinishedPod(claim.Volume) != "":
		return fmt.Sprintf("%s has finished, and would run again on the new volume; delete it first", rl.run.FinishedPod(claim.Volume))
	case !replicated || c.Repairs:
		return ""
	case claim.TooLarge():
		return fmt.Sprintf("%s asks for %s, and a replicated volume has at most %dTi", key, claim.Request, state.ReplicatedMost>>40)
	}
	if why := rl.custody.Unable(claim); why != "" {
		return fmt.Sprintf("%s cannot have a replicated volume for %s: %s", me, key, why)
	}
	return ""
}

// Hold stops the pods of some claims while the shell copies their data elsewhere, or lets them run again. It reports whether
// none of them has its volume any more.
func (rl *Relocator) Hold(claims []state.Key, on bool) (stopped bool) {
	stopped = rl.run.Observed()
	for _, key := range claims {
		rl.storage.Hold(key, storage.ForTransfer, on)
		if claim := rl.storage.Locate(key).Claim; claim != nil && claim.Volume != "" && rl.run.Runs(claim) {
			stopped = false
		}
	}
	return stopped
}
