package gc

import (
	"fmt"
	"maps"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Plan says what is to be deleted or released on account of one object. All of it follows from
// what is stored, so applying it twice changes nothing.
func (c *Collector) Plan(uid crdt.UID) []step.Action {
	actions := c.planLife(uid)
	if c.catalog.Gone(uid) {
		actions = append(actions, c.planRemains(uid)...)
	}
	return actions
}

// planLife is for an object that is being deleted or has owners.
func (c *Collector) planLife(uid crdt.UID) []step.Action {
	key, ok := c.keys[uid]
	if !ok {
		return nil
	}
	l := c.lives[key]
	switch {
	case !l.Deleting:
		return c.planOwned(key, &l, false)
	case slices.Contains(l.Finalizers, state.OrphanFinalizer):
		return c.planOrphaning(key)
	case l.InForeground():
		return c.planForeground(key, &l)
	case l.Held() && key.Resource() != state.Definitions, c.env.Ablate == step.ReleaseRule:
		return nil
	case filled(c.env, key):
		return c.planEmptying(key)
	case l.Held():
		return nil
	}
	return []step.Action{release{key}}
}

// planOwned deletes an object whose owners are all gone, and else drops its references to those
// that are. asked: an owner that is deleted in the foreground waits for it. An owner that is merely
// not here is not proven to be gone.
func (c *Collector) planOwned(key state.Key, l *life, asked bool) []step.Action {
	_, namespace, _ := key.Split()
	var gone []string
	stays := false
	for i := range l.Owners {
		switch o := &l.Owners[i]; c.ownerFate(o, namespace) {
		case ownerStays:
			stays = true
		case ownerWaits:
			stays = stays || !asked
		case ownerGone:
			gone = append(gone, o.UID)
		}
	}
	switch {
	case stays && gone == nil:
		return nil
	case stays:
		return []step.Action{disown{key, gone}}
	}
	how := state.Background
	if live := c.env.Records.Record(key).Live(); asked && len(c.dependantsOf(live)) > 0 {
		how = state.Foreground
	}
	why := fmt.Sprintf("deleted because its owners are deleted: %s %s", l.Owners[0].Kind, l.Owners[0].Name)
	return []step.Action{DeleteObject{key, how, step.Fact{About: key, Reason: "OwnersGone", Message: why}}}
}

// fate is what has become of an owner.
type fate uint8

const (
	ownerStays fate = iota // or nobody here knows
	ownerWaits             // for those who depend on it
	ownerGone
)

func (c *Collector) ownerFate(o *state.Owner, namespace string) fate {
	uid, err := crdt.ParseUID(o.UID)
	key := c.env.Kinds.OwnerKey(*o, namespace)
	if dead, known := c.graves.dead[o.UID]; !c.env.Kinds.Knows(*o) && (dead || !known && err == nil && c.env.Records.Purged(uid)) {
		return ownerGone
	}
	if err != nil || key == "" {
		return ownerStays
	}
	rec := c.env.Records.Record(key)
	if live := rec.Live(); state.Succeeds(live, uid) {
		if life := state.LifeOf(live); life.InForeground() {
			return ownerWaits
		}
		return ownerStays
	}
	if c.env.Records.Purged(uid) || rec.Buried(uid) || c.derived.gone[o.UID] || c.env.Ablate == step.ProofRule {
		return ownerGone
	}
	return ownerStays
}

// dependantsOf lists what names an object as its owner, sorted.
func (c *Collector) dependantsOf(live *crdt.Object) []state.Key {
	found := map[state.Key]bool{}
	if live != nil {
		for _, uid := range state.Names(live) {
			maps.Copy(found, c.dependants[uid])
		}
	}
	return step.SortedKeys(found)
}

// planOrphaning detaches the dependants of an object, and then lets the object go.
func (c *Collector) planOrphaning(key state.Key) (actions []step.Action) {
	live := c.env.Records.Record(key).Live()
	dependants := c.dependantsOf(live)
	for _, of := range dependants[:min(len(dependants), collectMax)] {
		actions = append(actions, c.detach(of, live))
	}
	if len(dependants) > collectMax {
		return actions
	}
	return append(actions, removeFinalizer{key, state.OrphanFinalizer})
}

// planForeground deletes the dependants of an object, and lets the object go once its pods and
// the dependants that block it are gone.
func (c *Collector) planForeground(key state.Key, l *life) (actions []step.Action) {
	live := c.env.Records.Record(key).Live()
	blocked := false
	for _, of := range c.dependantsOf(live) {
		dependant := c.lives[of]
		_, namespace, _ := of.Split()
		stays := false
		for i := range dependant.Owners {
			o := &dependant.Owners[i]
			if refersTo(o, live) {
				blocked = blocked || o.Blocks && !c.above(of, key)
			} else {
				stays = stays || c.ownerFate(o, namespace) == ownerStays
			}
		}
		switch {
		case len(actions) == collectMax:
		case stays:
			actions = append(actions, c.detach(of, live))
		case !dependant.Deleting:
			actions = append(actions, c.planOwned(of, &dependant, true)...)
		}
	}
	if blocked || len(c.statuses.MemberRuns(l.planned)) > 0 {
		return actions
	}
	return append(actions, removeFinalizer{key, state.ForegroundFinalizer})
}

// above reports whether one object owns another, directly or not. Who owns its owner does
// not block it: else a circle would wait for itself.
func (c *Collector) above(owner, key state.Key) bool {
	seen, next := map[state.Key]bool{}, []state.Key{key}
	for len(next) > 0 {
		at := next[0]
		next = next[1:]
		_, namespace, _ := at.Split()
		for _, o := range c.lives[at].Owners {
			up := c.env.Kinds.OwnerKey(o, namespace)
			if up == owner {
				return true
			}
			if up != "" && !seen[up] {
				seen[up], next = true, append(next, up)
			}
		}
	}
	return false
}

func refersTo(o *state.Owner, owner *crdt.Object) bool {
	uid, err := crdt.ParseUID(o.UID)
	return err == nil && state.Succeeds(owner, uid)
}

// detach removes a dependant's references to one owner.
func (c *Collector) detach(dependant state.Key, owner *crdt.Object) step.Action {
	a := disown{key: dependant}
	for _, o := range c.lives[dependant].Owners {
		if refersTo(&o, owner) {
			a.owners = append(a.owners, o.UID)
		}
	}
	return a
}

// planEmptying deletes the contents of a namespace that is being deleted, or the objects of a definition.
func (c *Collector) planEmptying(key state.Key) (actions []step.Action) {
	contents := held(c.env, key, 0)
	if slices.ContainsFunc(contents, func(of state.Key) bool { return of.Resource() == state.Pods }) {
		contents = slices.DeleteFunc(contents, func(of state.Key) bool { return !state.Plans(of.Resource()) }) // what protects pods outlasts them
	}
	for _, of := range contents {
		if len(actions) < collectMax && !c.lives[of].Deleting {
			actions = append(actions, DeleteObject{Key: of, How: state.Background})
		}
	}
	return actions
}

// planRemains removes what a retired workload left behind. One that lost its name is
// deleted itself, and first: its slots cannot be made again, so it must not come
// back when the winner is deleted (seed 42 of the histories).
func (c *Collector) planRemains(uid crdt.UID) (actions []step.Action) {
	if key, lost := c.catalog.Loser(uid); lost {
		actions = append(actions, deleteLoser{key, uid})
	}
	for _, w := range c.catalog.JobsOf(uid) {
		if !w.Deleting {
			actions = append(actions, DeleteObject{Key: w.Key, How: state.Background})
		}
	}
	slots, revisions := c.catalog.Slots(uid), c.catalog.Revisions(uid)
	for _, i := range slices.Sorted(maps.Keys(slots)) {
		actions = append(actions, Bury{state.SlotKey(slots[i].Namespace, slots[i].ID)})
	}
	for _, hash := range step.SortedKeys(revisions) {
		actions = append(actions, Bury{revisions[hash].Key})
	}
	return actions
}
