package core

import (
	"fmt"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/runtime"
	"holon/scheduler"
)

// written are the PersistentVolumes that users have written, and which claims have them. A claim
// has one as soon as both are there; from the start of its first pod on its binding says so, and the
// node with the data writes it down in the volume, too.
type written struct {
	volumes map[state.Key]*state.Volume
	pairs   state.Pairs
	stale   bool // claims or volumes have changed since
	// since is when the volume of a claim became another one here, or none.
	since map[state.Key]Instant
}

// Before the first pod of a claim starts, everybody in reach is to know who has which volume, or two
// would start with one. And people apply a claim and its pod before the volume, as the order of
// file names has it.
const (
	pairedFor   = time.Second
	unpairedFor = 3 * time.Second
)

// unpaired is until when the first pod of some claims of a run waits because others may not know yet which volumes they have.
func (c *Core) unpaired(r *run) (until Instant) {
	x := &c.index.claims
	for _, use := range r.workload.Claims(r.template, r.slot.ID.Index) {
		claim := x.byKey[use.Claim]
		switch {
		case claim == nil || claim.Node != "" || c.runner.seen[r.id].Claims[use.Volume] != "":
		case x.pairs.Volume[use.Claim] != nil:
			until = max(until, x.since[use.Claim]+pairedFor)
		case claim.MayWait():
			until = max(until, x.since[use.Claim]+unpairedFor)
		}
	}
	return until
}

func (c *Core) reindexVolume(key state.Key, rec *crdt.Record) error {
	v, err := state.DecodeVolume(key, rec)
	if err != nil {
		return err
	}
	x := &c.index.claims
	if delete(x.volumes, key); v != nil {
		x.volumes[key] = v
	}
	x.stale = true
	c.touchUsers(key)
	c.changed(aClaim)
	return nil
}

// touchUsers has the workloads planned whose pods here have a written volume: they may have to end.
func (c *Core) touchUsers(volume state.Key) {
	_, _, name := volume.Split()
	for id, r := range c.runner.runs {
		if runtime.InUse(name, []runtime.Status{c.runner.seen[id]}) {
			c.index.touchWorkload(r.slot.ID.Workload)
		}
	}
}

// pair finds anew which claims have which volumes, and has everything looked at that uses a claim
// for which that is not what it was.
func (c *Core) pair() {
	x := &c.index.claims
	if !x.stale {
		return
	}
	before := x.pairs
	x.pairs, x.stale = state.Pair(x.byKey, x.volumes), false
	now := &x.pairs
	due := map[state.Key]bool{}
	for _, pairs := range []*state.Pairs{&before, now} {
		for volume, claim := range pairs.Claim {
			if before.Claim[volume] != now.Claim[volume] {
				c.index.touch(volume)
				c.touchUsers(volume)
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
	for _, key := range sortedKeys(due) {
		if x.byKey[key] != nil {
			x.since[key] = c.now
		}
		c.index.touch(key)
		c.touchClaimants(key)
		c.changed(aClaim)
		if why := now.Waits[key]; why != before.Waits[key] && why != "" && c.speaksFor(x.byKey[key]) {
			c.fact(true, key, state.FailedBinding, "%s", why)
		}
	}
	c.noteTaken()
}

// speaksFor reports whether it is this node that tells of a claim: the one with its data, or else
// the first in reach.
func (c *Core) speaksFor(claim *state.Claim) bool {
	if claim.Node != "" && c.live(claim.Node) {
		return claim.Node == c.cfg.Node
	}
	return c.turn() == 0
}

// noteTaken writes down which claims have their data here, in the volumes that it is in: they stay
// theirs, and on this node, when the claims are gone.
func (c *Core) noteTaken() {
	pairs := &c.index.claims.pairs
	for _, key := range sortedKeys(pairs.Claim) {
		claim := pairs.Claim[key]
		if claim.Node != c.cfg.Node {
			continue
		}
		v := pairs.Volume[claim.Key]
		if !c.reaches(v) {
			continue // somebody has written it anew, for another node
		}
		if values := v.Taken(claim); values != nil {
			if err := c.set(key, v.UID, values); err != nil {
				c.fact(true, key, "NotWritten", "cannot record that it has the data of %s: %v", claim.Key, err)
			}
		}
	}
}

// reaches reports whether the nodeAffinity of a volume allows this node.
func (c *Core) reaches(v *state.Volume) bool {
	return scheduler.RegionOf(v.Spec.NodeAffinity).Has(c.viewNode(c.cfg.Node))
}

// writtenHere is the volume of a claim whose first pod, that of a run, is about to start here; nil:
// holon makes one.
func (c *Core) writtenHere(claim *state.Claim, but state.RunID) (*state.Volume, error) {
	x := &c.index.claims
	if why := x.pairs.Waits[claim.Key]; why != "" {
		return nil, fmt.Errorf("persistentvolumeclaim %q has no volume: %s", claim.Name, why)
	}
	v := x.pairs.Volume[claim.Key]
	switch {
	case v == nil:
		return nil, nil
	case v.Node != "" && v.Node != c.cfg.Node:
		return nil, fmt.Errorf("the data of persistentvolume %q is on %s", v.Name, v.Node)
	case !c.reaches(v):
		return nil, fmt.Errorf("persistentvolume %q cannot be reached from %s: see its nodeAffinity", v.Name, c.cfg.Node)
	}
	for id := range c.runner.seen { // of a claim that is gone
		if pod := c.runner.seen[id]; id != but && runtime.InUse(v.Name, []runtime.Status{pod}) {
			return nil, fmt.Errorf("persistentvolume %q is still in use by pod %s/%s", v.Name, pod.Namespace, pod.Name)
		}
	}
	return v, nil
}

// lostWritten reports whether a pod must not go on with a user's volume that it has, or would have
// by its claim: it is another claim's, or the claim has given it up, or it is gone as the claim is that
// the pod had.
func (c *Core) lostWritten(key state.Key, has string) bool {
	if c.cfg.Ablate == PairRule {
		return false
	}
	pairs := &c.index.claims.pairs
	claim := c.index.claims.byKey[key]
	if claim != nil && claim.Written() && pairs.Waits[key] != "" && pairs.Claim[state.MakeKey(state.Volumes, "", claim.Volume)] != nil {
		return true
	}
	if has == "" || !state.WrittenVolume(has) || claim != nil && claim.Volume == has {
		return false
	}
	at := state.MakeKey(state.Volumes, "", has)
	by, v := pairs.Claim[at], c.index.claims.volumes[at]
	return by != nil && by != claim || claim != nil && (v == nil || v.Was(claim))
}

// deriveWritten shows the volumes of users that have changed.
func (c *Core) deriveWritten() {
	x := &c.index.claims
	for _, key := range sortedKeys(c.index.keys) {
		if key.Resource() != state.Volumes {
			continue
		}
		v := x.volumes[key]
		if v == nil {
			if _, shown := c.derived.made[key]; shown {
				c.takeBack(key)
			}
			continue
		}
		made := madeClaim{claim: x.pairs.Claim[key], volume: v, token: c.replica.Stored(key).Token()}
		if !c.derived.shownAs(key, made) {
			c.publish(key, v.Face(made.claim), made.token)
		}
	}
}
