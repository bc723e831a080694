package replicated

import (
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/disk"
)

// A move hands the note over. The primary builds a copy on the target, and once the pods have stopped it empties the register,
// unmounts, and waits until the target has synced all of the stream. It then gives up its note in the batch that names the heir.

// Unmovable says why a claim's volume cannot be handed over to a node now; empty if it can.
func (k *Keeper) Unmovable(claim *state.Claim, to string) string {
	v := k.volumes[claim.Volume]
	switch why := k.unable(to, claim); {
	case v == nil || v.order.Role != disk.Primary:
		return fmt.Sprintf("%s is not in use on %s; see 'holon volume ls'", claim.Key, k.env.Node)
	case why != "":
		return fmt.Sprintf("%s cannot have a copy of %s: %s", to, claim.Key, why)
	case len(v.note.Pinned) > 0 && !k.votes.View().InReach:
		return k.consent(v)
	}
	return ""
}

// Unable says why this node cannot make a replicated volume for a claim; empty if it can.
func (k *Keeper) Unable(claim *state.Claim) string { return k.unable(k.env.Node, claim) }

// InStep lists the nodes to which a claim's volume could move at once.
func (k *Keeper) InStep(claim *state.Claim) []string {
	v := k.volumes[claim.Volume]
	return slices.DeleteFunc(slices.Clone(claim.Custody.Copies), func(node string) bool { return v == nil || !v.inStep(node) })
}

// Move prepares a handover, or with an empty target gives that up. It reports whether the pods may be stopped for it, and once
// they are, whether HandOver may be called.
func (k *Keeper) Move(claim *state.Claim, to string, stopped bool) (ready bool) {
	v := k.volumes[claim.Volume]
	if v == nil {
		return false
	}
	if l := &v.lead; l.heir != to || l.releasing != stopped {
		l.heir, l.releasing = to, stopped
		k.lookAgain()
	}
	if !stopped || !v.inStep(to) {
		return v.inStep(to)
	}
	idle := v.order.Role == disk.Primary && !v.order.Mount && v.obeyed() && v.state.Leads && v.state.Mount == disk.Unmounted
	return idle && v.state.Term == v.note.Term && v.copyOn(to).Lag == 0 && len(v.note.Pinned) == 0 && !v.asking
}

// HandOver makes the target of a Move the primary.
func (k *Keeper) HandOver(claim *state.Claim, heir string) error {
	v, now := k.volumes[claim.Volume], k.storage.Locate(claim.Key).Claim
	err := k.write(now, state.Custody{Term: v.note.Term + 1, Primary: heir, Copies: without(now.Custody.Nodes(), heir), Heir: v.copyOn(heir).Seat})
	if err == nil {
		k.keep(v, note{})
		k.lookAgain()
	}
	return err
}
