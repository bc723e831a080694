package replicated

import "holon/node/disk"

// retire gives up a volume whose claim is deleted, or is bound to another one.
func (k *Keeper) retire(v *volume) {
	if k.serveLastPods(v) {
		return
	}
	if v.note.Origin != 0 {
		k.release(v)
	}
	if v.state.Volume == "" {
		k.setWaived(v, 0)
	}
	k.keep(v, note{})
	k.order(v, disk.Order{})
}

// awaitClaim handles a volume whose claim this node does not know. The record may be on its way, so a copy is left alone and a primary
// keeps its note. But it may also never come, if this node was away until the others had forgotten the deletion. So a primary does
// not stay mounted for longer than its pods need it.
func (k *Keeper) awaitClaim(v *volume) {
	if serving := v.order.Role == disk.Primary || v.state.Leads && k.informed(); serving && !k.serveLastPods(v) {
		k.order(v, disk.Order{})
	}
}

// serveLastPods lets the pods of a volume without a claim write to it, without copies, and unmounts it when they have ended. It reports
// whether that is still going on. A copy that still knows the claim could take over, so P2 holds here too. If the voters cannot be
// asked, the writes fail.
func (k *Keeper) serveLastPods(v *volume) bool {
	switch used := k.run.InUse(v.name) || !k.run.Observed(); {
	case v.note.Term == 0 || !v.state.Leads || v.state.Mount == disk.Unmounted || v.lead.hold.frozen:
	case len(v.note.Pinned) == 0:
		k.order(v, disk.Order{Role: disk.Primary, Term: v.state.Term, Size: v.state.Size, Mount: used && !k.run.Ending()})
		return true
	case !k.informed() || k.votes.View().InReach && !v.lead.doubted:
		k.agree(v, k.storage.Fate(v.name).Claim, map[string]string{})
		return true
	}
	return false
}
