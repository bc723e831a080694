package storage

import (
	"cmp"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// The data of a claim is where the directory of its volume is, not on a name. A volume is
// made before the claim is bound to it, so one that is bound and not there was there once: on
// a machine that bore this node's name before, or on a disk that is not mounted. Whoever uses
// the claim waits then, until it is there or its data is given up.

// lacks reports whether a node says that it does not have a volume which it should.
func (st *Storage) lacks(node, volume string) bool {
	if state.WrittenVolume(volume) {
		return false // the runtime looks for its path
	}
	if node == st.env.Node {
		return st.local != nil && !slices.Contains(st.local, volume) && !st.Arrived(st.ClaimOf(volume)) && !st.inherits(volume) && st.env.Ablate != step.DataRule
	}
	s := st.statuses.Of(node)
	return s != nil && st.statuses.Fresh(node) && slices.Contains(s.Lacks, volume)
}

// BringBack binds the claims whose data has turned up here.
func (st *Storage) BringBack() {
	if !st.roster.Settled() {
		return
	}
	for _, volume := range st.local {
		uid, _ := state.ClaimOfVolume(volume)
		claim := st.claims[st.uids.Key(uid)]
		if claim == nil || volume == st.awaited {
			continue
		}
		round, why := st.rightful(claim, volume)
		if why == "" {
			continue
		}
		b := state.Binding{Node: st.env.Node, Volume: volume, Round: round}
		if err := st.adopt(claim, b); err != nil {
			st.env.Warn(claim.Key, "NotWritten", "cannot record that its data is on %s: %v", st.env.Node, err)
			continue
		}
		st.env.Info(claim.Key, "VolumeBack", "its data is on %s, %s", st.env.Node, why)
	}
}

// rightful tells why a volume here is the data of a claim that is not bound to it, and in which
// round: it was made after all that is known of the claim, so whoever knew has lost a disk (seed 455 of kind returns);
// or the machine bore another name before, which nobody has now, or a machine that lacks the data.
func (st *Storage) rightful(claim *state.Claim, volume string) (round uint64, why string) {
	if state.Replicated(volume) && (volume == claim.Volume || volume != st.Founded(volume)) {
		return 0, "" // it is a copy
	}
	if later := claim.LaterRound(volume); later != 0 {
		return later, "in a newer volume than the recorded one"
	}
	if claim.Volume != volume || !slices.Contains(st.formerNames, claim.Node) || claim.Node == st.env.Node {
		return 0, ""
	}
	if m, member := st.roster.Member(claim.Node); member && !m.Left && !(st.roster.Live(claim.Node) && st.lacks(claim.Node, volume)) {
		return 0, ""
	}
	return claim.Round, "formerly named " + claim.Node
}

// Report lists the volumes that claims say are on this node, and are not.
func (st *Storage) Report() (volumes []string) {
	for _, claim := range st.claims {
		if claim.Node == st.env.Node && st.lacks(st.env.Node, claim.Volume) {
			volumes = append(volumes, claim.Volume)
		}
	}
	slices.Sort(volumes)
	return volumes[:min(len(volumes), state.LacksMax)]
}

// noteClaimsOn notes the claims of a node that has lost data or got it back.
func (st *Storage) noteClaimsOn(node string) {
	st.env.Journal.Note(step.StorageChanged)
	for key, claim := range st.claims {
		if claim.Node == node {
			st.env.Journal.NoteKey(step.ObjectChanged, key)
		}
	}
}

// Lacked is a claim whose data is not on the machine that has its node's name.
type Lacked struct {
	Claim state.Key
	Node  string
}

// Lacked lists such claims on reachable nodes, by node.
func (st *Storage) Lacked() (list []Lacked) {
	for _, key := range step.SortedKeys(st.claims) {
		if claim := st.claims[key]; claim.Node != "" && st.roster.Live(claim.Node) && st.lacks(claim.Node, claim.Volume) {
			list = append(list, Lacked{Claim: key, Node: claim.Node})
		}
	}
	slices.SortStableFunc(list, func(a, b Lacked) int { return cmp.Compare(a.Node, b.Node) })
	return list
}
