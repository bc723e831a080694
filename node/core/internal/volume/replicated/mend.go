package replicated

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/disk"
)

// yieldFor is how long a primary whose image has failed leaves it to a current copy to take over. That copy's disk has not failed.
const yieldFor = 30 * time.Second

// mending is what a node remembers of an image that has failed or is being repaired, until its daemon ends.
type mending struct {
	failedSince step.Instant
	repairing   bool
}

// revival says whether an image that has failed may come back, and how; nil if not yet, or if it has not failed.
//
// It comes back as after a power cut, which every rule allows for. So a primary keeps its seat, and begins a new term like one that
// has rebooted. Any other image gets a new seat, which no register lists: it is current again once it has been compared.
func (k *Keeper) revival(v *volume) *disk.Revival {
	m, claim := &v.mending, k.storage.ClaimOf(v.name)
	if v.state.Failed == "" {
		m.failedSince = 0
		return nil
	}
	m.failedSince = cmp.Or(m.failedSince, k.env.Now)
	switch {
	case !k.informed() || m.repairing:
		return nil
	case claim == nil || claim.Volume != v.name: // somebody may want it back, but nobody waits for it
		return &disk.Revival{Anew: v.note.isZero(), Last: true}
	case v.note.isZero() && claim.Custody.Primary != k.env.Node:
		return &disk.Revival{Anew: true, Last: !k.usableOn(claim, claim.Custody.Nodes())}
	case !k.usableOn(claim, k.current(claim)):
		return &disk.Revival{Last: true}
	case k.reached(m.failedSince + yieldFor):
		return &disk.Revival{}
	}
	return nil
}

// usableOn reports whether another of some nodes is in reach, and has a usable image.
func (k *Keeper) usableOn(claim *state.Claim, nodes []string) bool {
	return slices.ContainsFunc(without(nodes, k.env.Node), func(node string) bool {
		image := k.imageOn(node, claim)
		return image != nil && image.Usable
	})
}

// Repair fails unless this node's image of a claim's volume is the one to repair. With stop, the volume is unmounted once its pods have
// ended, and stays so until EndRepair. It reports whether that has happened.
func (k *Keeper) Repair(claim *state.Claim, stop bool) (unmounted bool, err error) {
	v := k.volumes[claim.Volume]
	switch {
	case v == nil || v.state.ID == "" || v.state.Inconsistent:
		return false, fmt.Errorf("%w: %s has no complete image of %s; see 'holon volume ls'", step.ErrStays, k.env.Node, claim.Key)
	case v.state.Failed != "" && k.usableOn(claim, k.current(claim)):
		return false, fmt.Errorf("%w: the image of %s on %s has failed, and a copy has all its data; see 'holon volume promote'", step.ErrStays, claim.Key, k.env.Node)
	case v.state.Failed == "" && (!v.primary || !v.state.Leads):
		return false, fmt.Errorf("%w: %s is not sure that it is the primary of %s; see 'holon volume ls'", step.ErrStays, k.env.Node, claim.Key)
	}
	if stop && !v.mending.repairing {
		v.mending.repairing = true
		k.lookAgain()
	}
	return v.mending.repairing && !v.order.Mount && v.order.Revive == nil && v.obeyed() && v.state.Mount == disk.Unmounted, nil
}

// EndRepair lets the volumes of a claim be mounted again.
func (k *Keeper) EndRepair(claim state.Key) {
	for name, v := range k.volumes {
		if v.mending.repairing && (k.storage.ClaimOf(name) == nil || k.storage.ClaimOf(name).Key == claim) {
			v.mending.repairing = false
			k.lookAgain()
		}
	}
}

// rests reports whether a primary is to leave its volume unmounted for a repair. If a crash has cut that short after the new image was
// made, the storage binds the claim to it, and whatever a pod wrote to the old one until then would be left behind.
func (k *Keeper) rests(v *volume, claim *state.Claim) bool {
	replaced := v.state.Mount == disk.Unmounted && slices.ContainsFunc(k.storage.Local(), func(name string) bool {
		return claim.LaterRound(name) != 0 && name == k.storage.Founded(name)
	})
	return replaced || v.mending.repairing && !k.written(claim)
}

// Shown is the health that users see. That of a volume whose copies are Healthy is the flaw of its file system, if it has one.
func (v *Volume) Shown() (health, why string) {
	switch {
	case v.Flaw.Kind == "" || v.Flaw.Why == v.Why:
		return string(v.Health), v.Why
	case v.Health == Healthy:
		return v.Flaw.Kind, v.Flaw.Why
	}
	return string(v.Health), v.Why + "; " + v.Flaw.Why
}
