package run

import (
	"reflect"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// Observe takes what the runtime sees. It is the whole truth about containers:
// what is not in it does not run.
func (rn *Runner) Observe(pods []runtime.Status) {
	before, pods := rn.seen, rn.standbys.sift(pods, rn.mayStandBy)
	rn.seen, rn.strangers = make(map[state.RunID]runtime.Status, len(pods)), map[state.RunID]bool{}
	for i := range pods {
		id := state.RunID(pods[i].ID)
		rn.seen[id] = pods[i]
		r := rn.runs[id]
		if r == nil {
			rn.strangers[id] = true
			if slot, err := state.ParseSlotID(pods[i].Slot); err == nil {
				rn.rejudge[slot.Workload] = true // it may be one that is kept
			}
			continue
		}
		r.created = pods[i].CreatedAt
		rn.tellBegun(r, pods[i].Containers)
		was, ok := before[id]
		if !ok && pods[i].Claims != nil {
			rn.rejudgeSlotOf(&pods[i])
		}
		if !ok || !slices.Equal(was.Containers, pods[i].Containers) {
			rn.dirty[id] = true
		}
	}
	for id := range before {
		if _, here := rn.seen[id]; !here && rn.runs[id] != nil {
			rn.dirty[id], rn.rejudge[rn.runs[id].slot.ID.Workload] = true, true // it may have to start elsewhere now
		}
		if pod := before[id]; rn.seen[id].ID == "" && pod.Claims != nil {
			rn.rejudgeSlotOf(&pod)
		}
	}
	rn.releaseHeld() // one of theirs may have begun here in a former life
	rn.lastSeen = rn.env.Now
	rn.env.Journal.Note(step.PodsListed)
	rn.podsChanged()
	if rn.gate.draining {
		rn.rejudgeAll = true // nothing new starts, so only what is there is wanted
	}
}

// rejudgeSlotOf has the slot of a pod with claims judged again that has come or gone: its data may not
// count any more, and as long as it was here its successor was not wanted.
func (rn *Runner) rejudgeSlotOf(pod *runtime.Status) {
	if slot, err := state.ParseSlotID(pod.Slot); err == nil {
		rn.rejudge[slot.Workload] = true
	}
}

// tellBegun tells of the containers that have begun since they were ordered. What a former
// daemon has begun was told by that.
func (rn *Runner) tellBegun(r *record, containers []runtime.ContainerStatus) {
	if len(r.due) == 0 {
		return
	}
	for i := range containers {
		if s := &containers[i]; r.due[s.Name] && !s.StartedAt.IsZero() {
			delete(r.due, s.Name)
			rn.env.Info(r.about(), "Started", "started container %s on %s", s.Name, rn.env.Node)
		}
	}
}

// Observed reports whether the runtime has listed this node's pods since boot.
func (rn *Runner) Observed() bool { return rn.lastSeen != 0 }

// HostChanged takes what the shell said of the host before Env.Host.
func (rn *Runner) HostChanged(before *step.Host) {
	h := &rn.env.Host
	rn.checkPressure(h.Spare)
	if before.Runtime.OwnFiles != h.Runtime.OwnFiles { // known only now: what pods are given follows from it
		rn.allFilesChanged()
	}
	if before.Runtime.Name != h.Runtime.Name || !reflect.DeepEqual(before.Devices, h.Devices) {
		rn.DevicesChanged()
	}
	if before.HostIP != h.HostIP || !slices.Equal(before.Addresses, h.Addresses) {
		rn.readdressed()
	}
}
