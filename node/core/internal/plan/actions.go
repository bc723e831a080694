package plan

import (
	"fmt"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// setHome gives a slot a home, and creates the slot if it is new.
type setHome struct {
	workload *state.Workload
	slot     state.SlotID
	home     state.Home
	create   bool
	uid      crdt.UID // of the slot's object, unless it is new
	revision string   // that it begins with, if it is new
}

func (a setHome) String() string {
	return fmt.Sprintf("%s home %s@%d", state.SlotKey(a.workload.Namespace, a.slot), a.home.Node, a.home.Term)
}

func (a setHome) Apply(env *step.Env) error {
	w, key := a.workload, state.SlotKey(a.workload.Namespace, a.slot)
	if a.create {
		var err error
		if a.uid, err = workload.CreateSlot(env, w, a.slot, state.Run{Revision: a.revision}, state.Taken{}); err != nil {
			return err
		}
	}
	if workload.TraitsOf(w).PerNode {
		env.Info(w.Key, "Scheduled", "assigned a pod to %s", a.home.Node)
	} else {
		env.Info(w.Key, "Scheduled", "assigned slot %d to %s", a.slot.Index, a.home.Node)
	}
	return env.SetRanked(key, a.uid, state.SlotHome, a.home.Term, state.EncodeRegister(a.home))
}

type setStandIn struct {
	workload *state.Workload
	slot     state.SlotID
	uid      crdt.UID
	standIn  state.StandIn
	standby  bool
}

func (a setStandIn) String() string {
	return fmt.Sprintf("%s stand-in %s@%d", state.SlotKey(a.workload.Namespace, a.slot), a.standIn.Node, a.standIn.Basis)
}

func (a setStandIn) Apply(env *step.Env) error {
	if a.standby {
		env.Info(a.workload.Key, "Standby", "assigned the warm standby of slot %d to %s", a.slot.Index, a.standIn.Node)
	} else {
		env.Info(a.workload.Key, "StandIn", "%s stands in for slot %d while its home node is unreachable", a.standIn.Node, a.slot.Index)
	}
	return env.Set(state.SlotKey(a.workload.Namespace, a.slot), a.uid, map[string][]byte{state.SlotStandIn: state.EncodeRegister(a.standIn)})
}

type removeRival struct {
	slot  state.Key
	rival crdt.UID
}

func (a removeRival) String() string            { return fmt.Sprintf("bury the rival %s of %s", a.rival, a.slot) }
func (a removeRival) Apply(env *step.Env) error { return env.Remove(a.slot, a.rival) }

type createClaim struct {
	key      state.Key
	template *state.ClaimTemplate
	workload state.Key
	slot     state.SlotIndex
}

func (a createClaim) String() string { return "make " + string(a.key) }

func (a createClaim) Apply(env *step.Env) error {
	values, err := a.template.ClaimAt(env.Timestamp())
	if err != nil {
		return err
	}
	_, _, name := a.key.Split()
	env.Info(a.workload, "SuccessfulCreate", "created claim %s for slot %d", name, a.slot)
	return env.Create(a.key, "claim", values)
}
