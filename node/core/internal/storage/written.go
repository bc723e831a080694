package storage

import (
	"fmt"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// A claim has a PersistentVolume that a user wrote as soon as both are there. From the start of its
// first pod on, its binding says so, and the node with the data writes it down in the volume, too.

// Before the first pod of a claim starts, everybody in reach is to know who has which volume, or two
// would start with one. And people apply a claim and its pod before the volume, as the order of
// file names has it.
const (
	pairedFor   = time.Second
	unpairedFor = 3 * time.Second
	// gapPatience bounds the wait for a write that is known to be missing, since its node may have died with it.
	gapPatience = 10 * time.Second
)

// agreedAt is when the other nodes can be expected to pair a claim as this one does. A write that has not arrived here
// may be a volume or a claim that changes the pairs, so while one is missing it is the time to look again.
func (st *Storage) agreedAt(claim state.Key, wait time.Duration) step.Instant {
	since := st.since[claim]
	if st.env.Now >= since+wait && st.env.Records.Overtaken() {
		return min(st.env.Now+pairedFor, since+gapPatience)
	}
	return since + wait
}

// Volume finds a PersistentVolume that a user wrote, and the claim that has it. Either may be nil.
func (st *Storage) Volume(key state.Key) (*state.Volume, *state.Claim) {
	return st.volumes[key], st.pairs.Claim[key]
}

// ReadVolume takes a changed PersistentVolume.
func (st *Storage) ReadVolume(key state.Key, rec *crdt.Record) error {
	v, err := state.DecodeVolume(key, rec)
	if err != nil {
		return err
	}
	if delete(st.volumes, key); v != nil {
		st.volumes[key] = v
	}
	st.stale = true
	st.env.Journal.NoteKey(step.VolumeChanged, key)
	st.env.Journal.Note(step.StorageChanged)
	return nil
}

// pair finds anew which claims have which volumes, and has everything looked at that uses a claim
// for which that is not what it was.
func (st *Storage) pair() {
	if !st.stale {
		return
	}
	before := st.pairs
	st.pairs, st.stale = state.Pair(st.claims, st.volumes), false
	now := &st.pairs
	due := map[state.Key]bool{}
	for _, pairs := range []*state.Pairs{&before, now} {
		for volume, claim := range pairs.Claim {
			if before.Claim[volume] != now.Claim[volume] {
				st.env.Journal.NoteKey(step.ObjectChanged, volume)
				st.env.Journal.NoteKey(step.VolumeChanged, volume)
			}
			if before.Volume[claim.Key] != now.Volume[claim.Key] {
				due[claim.Key] = true
			}
		}
		for claim := range pairs.Waits {
			if before.Waits[claim] != now.Waits[claim] {
				due[claim] = true
			}
		}
	}
	for _, key := range step.SortedKeys(due) {
		if st.claims[key] != nil {
			st.since[key] = st.env.Now
		}
		st.env.Journal.NoteKey(step.ObjectChanged, key)
		st.noteClaimants(key)
		st.env.Journal.Note(step.StorageChanged)
		if why := now.Waits[key]; why != before.Waits[key] && why != "" && st.speaksFor(st.claims[key]) {
			st.env.Warn(key, state.FailedBinding, "%s", why)
		}
	}
	st.noteTaken()
}

// speaksFor reports whether it is this node that tells of a claim: the one with its data, or else
// the first in reach.
func (st *Storage) speaksFor(claim *state.Claim) bool {
	if claim.Node != "" && st.roster.Live(claim.Node) {
		return claim.Node == st.env.Node
	}
	return st.roster.Turn() == 0
}

// noteTaken writes down which claims have their data here, in the volumes that it is in: they stay
// theirs, and on this node, when the claims are gone.
func (st *Storage) noteTaken() {
	pairs := &st.pairs
	for _, key := range step.SortedKeys(pairs.Claim) {
		claim := pairs.Claim[key]
		if claim.Node != st.env.Node && (claim.Remote == "" || !st.speaksFor(claim)) {
			continue
		}
		v := pairs.Volume[claim.Key]
		if !st.reaches(v) {
			continue // somebody has written it anew, for another node
		}
		if values := v.Taken(claim); values != nil {
			if err := st.env.Set(key, v.UID, values); err != nil {
				st.env.Warn(key, "NotWritten", "cannot record that it has the data of %s: %v", claim.Key, err)
			}
		}
	}
}

// reaches reports whether the nodeAffinity of a volume allows this node.
func (st *Storage) reaches(v *state.Volume) bool {
	return scheduler.RegionOf(v.Spec.NodeAffinity).Has(&scheduler.Node{Name: st.env.Node, Labels: st.catalog.Labels(st.env.Node)})
}

// writtenHere is the volume of a claim whose first pod, that of a run, is about to start here; nil:
// holon makes one.
func (st *Storage) writtenHere(claim *state.Claim, otherUser func(volume string) string) (*state.Volume, error) {
	if why := st.pairs.Waits[claim.Key]; why != "" {
		return nil, fmt.Errorf("persistentvolumeclaim %q has no volume: %s", claim.Name, why)
	}
	v := st.pairs.Volume[claim.Key]
	switch {
	case v == nil:
		return nil, nil
	case v.Node != "" && v.Node != st.env.Node:
		return nil, fmt.Errorf("the data of persistentvolume %q is on %s", v.Name, v.Node)
	case !st.reaches(v):
		return nil, fmt.Errorf("persistentvolume %q cannot be reached from %s: see its nodeAffinity", v.Name, st.env.Node)
	}
	if pod := otherUser(v.Name); pod != "" { // of a claim that is gone
		return nil, fmt.Errorf("persistentvolume %q is still in use by pod %s", v.Name, pod)
	}
	return v, nil
}

// lostWritten reports whether a pod must not go on with a user's volume that it has, or would have
// by its claim: it is another claim's, or the claim has given it up, or it is gone as the claim is that
// the pod had.
func (st *Storage) lostWritten(key state.Key, has string) bool {
	if st.env.Ablate == step.PairRule {
		return false
	}
	pairs := &st.pairs
	claim := st.claims[key]
	if claim != nil && claim.Written() && pairs.Waits[key] != "" && pairs.Claim[state.MakeKey(state.Volumes, "", claim.Volume)] != nil {
		return true
	}
	if has == "" || !state.WrittenVolume(has) || claim != nil && claim.Volume == has {
		return false
	}
	at := state.MakeKey(state.Volumes, "", has)
	by, v := pairs.Claim[at], st.volumes[at]
	return by != nil && by != claim || claim != nil && (v == nil || v.Was(claim))
}
