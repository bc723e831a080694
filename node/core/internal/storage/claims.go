package storage

import (
	"cmp"
	"fmt"
	"iter"
	"maps"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Location says where the data of a claim is.
type Location struct {
	Claim  *state.Claim  // nil if there is no such claim
	Node   string        // that has the data; empty if there is none yet
	Volume *state.Volume // that a user wrote and the claim has; nil: holon makes one
	Waits  string        // why it has no volume although it needs one that a user wrote
}

// Locate finds the data of a claim.
func (st *Storage) Locate(key state.Key) Location {
	at := Location{Claim: st.claims[key], Volume: st.pairs.Volume[key], Waits: st.pairs.Waits[key]}
	if at.Claim != nil {
		at.Node = cmp.Or(at.Claim.Node, at.Volume.Began())
	}
	return at
}

// Lost reports whether a claim is bound to data that its node has taken away or no longer has.
func (st *Storage) Lost(claim *state.Claim) bool {
	m, member := st.roster.Member(claim.Node)
	return claim.Remote != "" && st.pairs.Waits[claim.Key] != "" || claim.Node != "" && (!member || m.Left || st.pairs.Waits[claim.Key] != "" || st.lacks(claim.Node, claim.Volume))
}

// Claims yields the keys of all claims, in no particular order.
func (st *Storage) Claims() iter.Seq[state.Key] { return maps.Keys(st.claims) }

// ReadClaim takes a changed claim.
func (st *Storage) ReadClaim(key state.Key, rec *crdt.Record) error {
	claim, err := state.DecodeClaim(key, rec)
	if err != nil {
		return err
	}
	before := st.claims[key]
	if claim == nil {
		delete(st.since, key)
	} else if before == nil {
		st.since[key] = st.env.Now
	}
	if delete(st.claims, key); claim != nil {
		st.claims[key] = claim
		st.uids.Follow(key, rec, claim.Losers)
		st.sayLeft(before, claim)
	} else {
		st.uids.Follow(key, rec, nil)
	}
	st.stale = true
	st.noteClaimants(key)
	st.env.Journal.Note(step.StorageChanged) // a volume here may be unused now
	return nil
}

// noteSharers notes the workloads that share an unbound claim with a slot, since they go where it goes.
func (st *Storage) noteSharers(slot state.SlotID) {
	w := st.catalog.Workload(slot.Workload)
	if w == nil || !w.Keeps() {
		return
	}
	for _, use := range w.Claims(w.Template, slot.Index) {
		if claim := st.claims[use.Claim]; claim != nil && claim.Node == "" {
			st.noteClaimants(use.Claim)
		}
	}
}

// noteClaimants notes the workloads whose pods name a claim.
func (st *Storage) noteClaimants(key state.Key) {
	_, namespace, name := key.Split()
	for uid, w := range st.catalog.Workloads() {
		if w.Namespace != namespace {
			continue
		}
		uses := w.UsesClaim(w.Template, name)
		for _, r := range st.catalog.Revisions(uid) {
			uses = uses || r.Template != nil && w.UsesClaim(r.Template, name)
		}
		if uses {
			st.env.Journal.NoteWorkload(step.ClaimChanged, uid)
		}
	}
}

// sayLeft tells that what this node has of a claim is not what counts any more.
func (st *Storage) sayLeft(before, now *state.Claim) {
	if before != nil && now.Replicated() && before.Volume == now.Volume {
		return // it has another primary
	}
	if before != nil && before.UID == now.UID && before.Node == st.env.Node && before.Binding != now.Binding && !now.Supersedes(before.Node, before.Volume) {
		at := cmp.Or(now.Node, "no node")
		if before.Written() {
			st.env.Warn(now.Key, "VolumeUnused", "the claim is now bound to %s; what persistentvolume %s has on %s stays there", at, before.Volume, st.env.Node)
			return
		}
		st.env.Warn(now.Key, "VolumeUnused", "the claim is now bound to %s; volume %s on %s is kept, but unused; to remove it: holon "+
			"volume rm %s/%s",
			at, before.Volume, st.env.Node, st.env.Node, before.Volume)
	}
}

// Abandon gives the data of a claim up: the claim is unbound, and its next pod starts with an empty
// volume wherever there is room. Without force, it refuses while the data is reachable. unheard is an
// unreachable node that may have bound the claim without anybody hearing of it, if there is one.
func (st *Storage) Abandon(key state.Key, unheard string, force bool) error {
	at := st.Locate(key)
	claim, node := at.Claim, cmp.Or(at.Node, unheard)
	switch {
	case claim == nil:
		return step.ErrNotFound
	case at.Volume.Remote() || claim.Remote != "":
		return fmt.Errorf("%w: the data of %s is on an NFS server, and on no node; to use other data, delete the claim", step.ErrInvalid, key)
	case node == "" && claim.Restoring():
		st.env.Warn(key, "VolumeAbandoned", "the restore was given up; the next pod starts with an empty volume")
		return st.setBinding(claim, state.Binding{Round: claim.Round + 1})
	case node == "":
		return fmt.Errorf("%w: %s has no data yet", step.ErrInvalid, key)
	case st.roster.Live(node) && !force && at.Waits == "" && !st.lacks(node, claim.Volume):
		return fmt.Errorf("%w: %s has its data and is reachable; use --force to give the data up anyway", step.ErrStays, node)
	case !force && st.copyInReach(claim) != "":
		return fmt.Errorf("%w: %s has a copy of its data, and 'holon volume promote' goes on from that; use --force to give the data up anyway",
			step.ErrStays, st.copyInReach(claim))
	}
	st.env.Warn(key, "VolumeAbandoned", "the data on %s was given up; the next pod starts with an empty volume", node)
	if v := at.Volume; v.Began() != "" {
		if err := st.env.Set(v.Key, v.UID, map[string][]byte{state.VolumeNodePath: nil}); err != nil {
			return err
		}
	}
	return st.setBinding(claim, state.Binding{Round: claim.Round + 1, From: node})
}

func (st *Storage) setBinding(claim *state.Claim, b state.Binding) error {
	return st.env.SetRanked(claim.Key, claim.UID, state.ClaimBinding, b.Round, state.EncodeRegister(b))
}
