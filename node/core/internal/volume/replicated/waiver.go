package replicated

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/replica"
)

// A primary that starts again has to be sure that no pinned copy takes over from its last term. The voters can promise that, but so can
// the copies themselves. That is how a site that has all images of a volume boots while its uplink is down:
//
//	P7  A copy waives a term only if it has not asked the voters for the next one, and never asks from that term afterwards.
//	    A primary may drop its pins once all pinned copies have waived its term.
//
// The register may go on listing them for that term, which no longer means anything. The next pin overwrites it.

const waiverPrefix = "cw/"

func (k *Keeper) loadWaivers(load replica.Load) error {
	return load(waiverPrefix, func(key string, value []byte) (err error) {
		if k.volume(strings.TrimPrefix(key, waiverPrefix)).waived, err = strconv.ParseUint(string(value), 10, 64); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		return nil
	})
}

// setWaived stores a waiver, or with 0 removes it. The status that tells of it leaves only once it is durable.
func (k *Keeper) setWaived(v *volume, term uint64) {
	if term == v.waived {
		return
	}
	if v.waived = term; term == 0 {
		k.env.Persist(waiverPrefix+v.name, nil)
	} else {
		k.env.Persist(waiverPrefix+v.name, strconv.AppendUint(nil, term, 10))
	}
}

// waive gives the primary the waiver that it asks for. One is forgotten only when the image has seen a later term: an image that is
// merely missing may come back.
func (k *Keeper) waive(v *volume, claim *state.Claim) {
	s, primary := &v.state, k.imageOn(claim.Custody.Primary, claim)
	free := v.note.isZero() && !v.asking || k.env.Ablate == step.AttemptRule
	switch {
	case primary != nil && primary.AsksWaivers && primary.Term == s.Term && s.Usable() && free:
		k.setWaived(v, s.Term)
	case s.Term > v.waived:
		k.setWaived(v, 0)
	}
}

// hasWaived reports whether this node has promised not to take over with its image as it is.
func (k *Keeper) hasWaived(v *volume) bool {
	return v.waived != 0 && v.state.Term <= v.waived && k.env.Ablate != step.WaiverRule
}

// allWaived reports whether every pinned copy has waived the primary's term.
func (k *Keeper) allWaived(v *volume, claim *state.Claim) bool {
	return !slices.ContainsFunc(v.note.Pinned, func(node string) bool {
		image := k.imageOn(node, claim)
		return image == nil || image.Waived != v.note.Term
	})
}

// pinnedInReach reports whether every pinned copy could be asked for a waiver.
func (k *Keeper) pinnedInReach(v *volume) bool {
	return !slices.ContainsFunc(v.note.Pinned, func(node string) bool { return !k.statuses.Believed(node) })
}
