package workload

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/rollout"
	"holon/scheduler"
)

// sight answers what a rollout asks about slots and nodes.
type sight struct {
	c    *Cluster
	w    *state.Workload
	view *scheduler.View
	plan *scheduler.Plan
}

var _ rollout.Capacity = sight{}

func (o sight) Available(s *state.Slot, revision string) bool {
	return o.c.Statuses.SlotAvailable(s, revision)
}

func (o sight) Idle(s *state.Slot) bool { return o.c.idle(s) }

func (o sight) Known(revision string) bool { return o.c.Catalog.Template(o.w.UID, revision) != nil }

// Room counts the workload's own second runs, which no view books. Those of other workloads are left to admission.
// Only a rollout that wants to surge asks, so its plan is made again when room is freed.
func (o sight) Room() map[string]int {
	o.plan.Waits = true
	room := o.view.Room(o.w)
	for node, runs := range o.c.Statuses.Runs(o.w.UID) {
		for _, r := range runs {
			room[node] -= step.Count(!o.booked(node, r))
		}
	}
	return room
}

// booked reports whether a run has the room of its slot: it is the present one, or that waits for it to end.
func (o sight) booked(node string, r *state.RunStatus) bool {
	s, ok := o.c.Catalog.Slots(o.w.UID)[r.Slot.Index]
	if !ok || !Of(o.w).Wants(o.c, o.view, o.w, r.Slot.Index) || o.view.Assigned(o.w, &s) != node {
		return false
	}
	return r.Revision == s.Run.Revision || s.Run.Prev == "" && !o.c.Statuses.SlotReady(&s, s.Run.Revision)
}

func (o sight) Node(s *state.Slot) string { return cmp.Or(o.view.Assigned(o.w, s), s.Home.Node) }

func (o sight) Stuck(s *state.Slot) bool {
	_, byHome := o.view.Refused(s.ID, s.Home.Node)
	_, byStandIn := o.view.Refused(s.ID, s.StandIn.Node)
	return (byHome || byStandIn) && slices.ContainsFunc(o.plan.Reasons, func(r scheduler.Reason) bool { return r.Slot == s.ID && r.Pending })
}

func (o sight) AwaitsDevice(s *state.Slot) bool {
	byHome, _ := o.view.Refused(s.ID, s.Home.Node)
	byStandIn, _ := o.view.Refused(s.ID, s.StandIn.Node)
	return byHome == state.DeviceHandover || byStandIn == state.DeviceHandover
}

// CreateSlot stores a slot that has no home yet, and returns the UID of its object.
func CreateSlot(env *step.Env, w *state.Workload, id state.SlotID, run state.Run, taken state.Taken) (uid crdt.UID, err error) {
	values := map[string][]byte{
		state.SlotOwner: state.EncodeRegister(w.Key), state.SlotOwnerBirth: state.EncodeRegister(w.Birth), state.SlotRun: state.EncodeRegister(run),
	}
	if taken.Run != "" {
		values[state.SlotTaken] = state.EncodeRegister(taken)
	}
	err = env.Edits.Write(state.SlotKey(w.Namespace, id), func(rec *crdt.Record, at crdt.Write) (*crdt.Record, error) {
		uid = state.SlotUID(id, at.Dot)
		return rec.Set(uid, at, values)
	})
	return uid, err
}

// SetRun gives a slot another run.
type SetRun struct {
	Key  state.Key
	Slot crdt.UID
	Run  state.Run
}

func setRun(w *state.Workload, s *state.Slot, run state.Run) SetRun {
	return SetRun{state.SlotKey(w.Namespace, s.ID), s.UID, run}
}

func (a SetRun) String() string {
	return fmt.Sprintf("%s run %s/%d after %q", a.Key, a.Run.Revision, a.Run.Nonce, a.Run.Prev)
}

func (a SetRun) Apply(env *step.Env) error {
	return env.Set(a.Key, a.Slot, map[string][]byte{state.SlotRun: state.EncodeRegister(a.Run)})
}

// rename replaces the later of two pods that got the same name by chance, as only one of them could be listed or selected. That
// usually happens before it has started. A new nonce ends all runs of a slot, so it waits for rollouts and for absent homes.
func (c *Cluster) rename(w *state.Workload, slots []state.Slot) (actions []step.Action) {
	if w.OneName() || !rollout.Done(w, slots) {
		return nil
	}
	taken := make(map[string]bool, len(slots))
	for i := range slots {
		s := &slots[i]
		if s.Home.Node == "" || c.Catalog.Health(s.Home.Node) != scheduler.Serving {
			continue
		}
		name := PodName(w, s, s.Run.Revision, s.RunID(s.Run.Revision, s.Home.Node))
		if taken[name] {
			actions = append(actions, setRun(w, s, state.Run{Revision: s.Run.Revision, Nonce: s.Run.Nonce + 1}))
		}
		taken[name] = true
	}
	return actions
}

// idle reports whether a slot is known to serve nobody. Of a home that is out of reach, or has not
// said yet how its pods are, that is not known: they may run on. Nor of this node's own after a
// boot: as a scheduler it once replaced what it had not seen yet.
func (c *Cluster) idle(s *state.Slot) bool {
	home := s.Home.Node
	return c.Statuses.Believed(home) && (home != c.Env.Node || c.Statuses.Own().Seq > 0) && !c.Statuses.SlotReady(s, s.Run.Revision)
}
