package gc

import (
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// A derived owner, such as the pod of a Deployment, has no record whose tombstone could prove that it is gone. It counts as gone
// once a node that is in step with a majority has not shown it for a while.
const (
	absentFor = 5 * time.Second
	lookEvery = time.Second
)

// derivedOwners follows those that some object names.
type derivedOwners struct {
	keys   map[string]state.Key    // by UID, as it is spelt
	absent map[string]step.Instant // since when
	gone   map[string]bool
	next   step.Instant
}

func (c *Collector) noteOwner(o state.Owner, namespace string) {
	key := c.env.Kinds.OwnerKey(o, namespace)
	uid, err := crdt.ParseUID(o.UID)
	switch key.Resource() {
	case state.Pods, state.ReplicaSets, state.ControllerRevisions:
		if err == nil && state.IsDerivedUID(uid) {
			c.derived.keys[o.UID] = key
		}
	}
}

// LookAtDerived finds the derived owners that are gone. shown is the UID of the derived object of a key; empty if there is none.
func (c *Collector) LookAtDerived(shown func(state.Key) string) {
	d := &c.derived
	if len(d.keys) == 0 || c.env.Now < d.next {
		return
	}
	d.next = c.env.Now + lookEvery
	// The pods of a member that has been away since before this node started are not known here.
	unheard := slices.ContainsFunc(c.roster.Nodes(), func(node string) bool { return c.statuses.Of(node) == nil })
	inStep := !unheard && c.roster.Settled() && c.roster.Majority() && !c.env.Records.Pulling() && !c.env.Records.Overtaken()
	for _, uid := range step.SortedKeys(d.keys) {
		if len(c.dependants[uid]) == 0 {
			delete(d.keys, uid)
		}
		if key, named := d.keys[uid]; !named || !inStep || shown(key) == uid {
			delete(d.absent, uid)
			if !named {
				delete(d.gone, uid)
				continue
			}
		} else if d.absent[uid] == 0 {
			d.absent[uid] = c.env.Now
		}
		since, absent := d.absent[uid]
		if gone := absent && c.env.Now >= since+absentFor; gone != d.gone[uid] {
			d.gone[uid] = gone
			for _, of := range step.SortedKeys(c.dependants[uid]) {
				c.noteLife(of)
			}
		}
		if absent && !d.gone[uid] {
			c.env.Wake(d.next)
		}
	}
}
