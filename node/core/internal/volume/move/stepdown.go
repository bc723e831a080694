package move

import (
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/volume/replicated"
)

// StepDown has this node, whose pods are ending, hand each replicated volume to a copy that is in step, once nothing writes to it.
// Nothing is copied for that, since the machine may be running on a battery. A volume that cannot go keeps its copies in the
// register, so it fails over as after a power cut. Repeat the call to learn what is left.
func (rl *Relocator) StepDown() replicated.Duties {
	if rl.ceded == nil {
		rl.ceded = map[state.Key]bool{}
		for _, m := range rl.moves {
			if m.Phase == Copying { // it would end with the daemon, and until then be in the way
				rl.fail(m, rl.env.Node+" is going down")
			}
		}
	}
	rl.cede()
	d := rl.custody.Duties()
	for _, claim := range rl.custody.Unwritten() {
		d.Own += step.Count(!rl.ceded[claim.Key] || rl.Moving(claim.Key))
	}
	return d
}

// cede tries once for each volume.
func (rl *Relocator) cede() {
	if rl.ceded == nil {
		return
	}
	for _, claim := range rl.custody.Unwritten() {
		if rl.ceded[claim.Key] || rl.Moving(claim.Key) || rl.active() >= activeMax {
			continue
		}
		rl.ceded[claim.Key] = true
		for _, to := range rl.custody.InStep(claim) {
			group, _, err := rl.prepare([]state.Key{claim.Key}, to)
			if err != nil || slices.ContainsFunc(group, func(c *state.Claim) bool { return !rl.custody.Cedable(c, to) }) {
				continue
			}
			if _, err := rl.Begin(claim.Key, to, false); err == nil {
				break
			}
		}
	}
}

// active counts the moves under way.
func (rl *Relocator) active() (n int) {
	for _, m := range rl.moves {
		n += step.Count(!m.Phase.Over())
	}
	return n
}
