package run

import (
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/podspec"
	"holon/runtime"
)

// standbyCalm is how long a new standby waits. It is usually named because a node has failed, and the stand-ins that start
// at that moment may be fetching the same image from the same peer.
const standbyCalm = 3 * time.Second

// standbys are the pods that this node keeps ready to start: images and a sandbox, and no container. Each has the ID of the run
// that it would become, so the order that starts a stand-in finds it. Until then it is no run: it is not admitted or reported.
type standbys struct {
	env     *step.Env
	roster  *roster.Roster
	catalog *catalog.Catalog
	table   *table
	outbox  *outbox
	specs   *specs

	wanted map[crdt.UID]map[state.RunID]*record // records that are only there to make a spec from
	seen   map[state.RunID]bool                 // the runtime has them
	made   map[state.RunID]bool                 // by this daemon; after a reboot a sandbox is there, but does not run
	later  map[state.RunID]putOff
	// busy is the one whose order is under way. There is no hurry, so one at a time is enough.
	busy    state.RunID
	changed bool
	retryAt step.Instant // 0: nothing is put off
}

type putOff struct {
	message string // of the last failure
	until   step.Instant
}

// want replaces the standbys of one workload.
func (sb *standbys) want(uid crdt.UID, all map[state.RunID]*record) {
	if len(all)+len(sb.wanted[uid]) == 0 {
		return
	}
	for id := range all {
		if sb.wanted[uid][id] == nil {
			sb.later[id] = putOff{until: sb.env.Now + standbyCalm}
		}
	}
	if sb.wanted[uid], sb.changed = all, true; len(all) == 0 {
		delete(sb.wanted, uid)
	}
}

// sift takes the standbys out of what the runtime sees.
func (sb *standbys) sift(pods []runtime.Status) []runtime.Status {
	before := sb.seen
	sb.seen = map[state.RunID]bool{}
	for i := range pods {
		id := state.RunID(pods[i].ID)
		begun := slices.ContainsFunc(pods[i].Containers, func(c runtime.ContainerStatus) bool { return c.State != runtime.Created || c.Attempt > 0 })
		if !begun && sb.mayStandBy(&pods[i], before[id] || sb.busy == id) {
			sb.seen[id] = true
		}
	}
	if len(before)+len(sb.seen) == 0 {
		return pods
	}
	sb.changed = true
	return slices.DeleteFunc(slices.Clone(pods), func(pod runtime.Status) bool { return sb.seen[state.RunID(pod.ID)] })
}

// next is a standby to prepare, or else one to remove; neither: nothing is to be done now. It leaves those alone that have a run.
func (sb *standbys) next() (prepare *record, remove state.RunID) {
	now := sb.env.Now
	if sb.busy != "" || !sb.changed && (sb.retryAt == 0 || sb.retryAt > now) {
		return nil, ""
	}
	wanted := map[state.RunID]*record{}
	for _, some := range sb.wanted {
		for id, r := range some {
			wanted[id] = r
		}
	}
	sb.retryAt = 0
	for id, f := range sb.later {
		if wanted[id] == nil && !sb.seen[id] {
			delete(sb.later, id)
		} else if f.until > now {
			sb.retryAt = step.Sooner(sb.retryAt, f.until)
		}
	}
	for id := range sb.made {
		if !sb.seen[id] {
			delete(sb.made, id)
		}
	}
	free := func(id state.RunID) bool { return sb.table.runs[id] == nil && sb.later[id].until <= now }
	for _, id := range step.SortedKeys(sb.seen) {
		if wanted[id] == nil && free(id) {
			return nil, id
		}
	}
	for _, id := range step.SortedKeys(wanted) {
		if !sb.made[id] && free(id) {
			return wanted[id], ""
		}
	}
	sb.changed = false
	return nil, ""
}

// ordered takes the outcome of an order.
func (sb *standbys) ordered(o *Order, err *runtime.Error) {
	id := state.RunID(o.Run)
	sb.busy, sb.changed = "", true
	switch {
	case err != nil && err.Kind == runtime.Pulling:
		sb.later[id] = putOff{until: sb.env.Now + pullingMax}
	case err != nil:
		sb.fail(id, err)
	case o.Kind == Stop:
		delete(sb.seen, id)
	case sb.seen[id]:
		sb.made[id] = true
		delete(sb.later, id)
	default: // the list after the order has failed
		sb.later[id] = putOff{until: sb.env.Now + pullingMax}
	}
}

func (sb *standbys) fail(id state.RunID, err error) {
	for _, some := range sb.wanted {
		r := some[id]
		if r == nil {
			continue
		}
		sb.env.Failing(r.workload.Key, "StandbyFailed", orderRetryMax, err.Error())
		if sb.later[id].message != err.Error() {
			sb.env.Warn(r.workload.Key, "StandbyFailed", "%s has no warm standby of slot %d: %v", sb.env.Node, r.slot.ID.Index, err)
		}
	}
	sb.later[id], sb.changed = putOff{err.Error(), sb.env.Now + orderRetryMax}, true
}

// mayStandBy holds until a pod has been ordered as a run. Before that, admission must not take it for one that has its room.
func (sb *standbys) mayStandBy(pod *runtime.Status, was bool) bool {
	if r := sb.table.runs[state.RunID(pod.ID)]; r != nil && r.ensured != 0 {
		return false
	}
	slot, _ := state.ParseSlotID(pod.Slot)
	w := sb.catalog.Workload(slot.Workload)
	return was || w != nil && w.WarmStandby
}

// tend orders nothing while real pods start.
func (sb *standbys) tend() {
	if sb.outbox.starting > 0 || sb.table.lastSeen == 0 || sb.roster.Subnets.Awaited() {
		return
	}
	for r, remove := sb.next(); r != nil || remove != ""; r, remove = sb.next() {
		o := Order{Kind: Stop, Run: runtime.RunID(remove), Standby: true}
		if r != nil {
			o.Kind, o.Run, r.created = Ensure, runtime.RunID(r.id), sb.env.Timestamp()
			if err := sb.specs.specify(r, &o); err != nil {
				sb.fail(r.id, err)
				continue
			}
			// Secrets and tokens are for its containers, and a token can only be bound to a pod that is listed.
			o.Spec.Standby, o.Sealed = true, slices.DeleteFunc(o.Sealed, func(use podspec.SealedUse) bool { return !use.ForPull })
		}
		sb.busy = state.RunID(o.Run)
		sb.outbox.add(o)
	}
	if sb.busy == "" && sb.retryAt != 0 {
		sb.env.Wake(sb.retryAt)
	}
}
