package plan

import (
	"fmt"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// User is a wanted slot that names a claim.
type User struct {
	Workload *state.Workload
	Slot     state.Slot
}

// Users lists the wanted slots that name a claim, in a stable order.
func (pl *Planner) Users(claim state.Key) (users []User) {
	_, namespace, name := claim.Split()
	for _, uid := range step.SortedUIDs(pl.catalog.Workloads()) {
		w := pl.catalog.Workload(uid)
		if w.Namespace != namespace || !w.UsesClaim(w.Template, name) {
			continue
		}
		for _, s := range pl.Slots(w) {
			if uses(w, s.ID.Index, claim) {
				users = append(users, User{w, s})
			}
		}
	}
	return users
}

// Group adds to some claims the other claims of their pods, and those of the other pods of these, and so
// on. It returns those that are bound or are among the first, sorted, and all their slots.
func (pl *Planner) Group(first []state.Key) (keys []state.Key, users []User) {
	seen, counted := map[state.Key]bool{}, map[state.SlotID]bool{}
	for next := slices.Clone(first); len(next) > 0; next = next[1:] {
		key := next[0]
		if seen[key] {
			continue
		}
		seen[key] = true
		if at := pl.storage.Locate(key); at.Node != "" || at.Volume != nil && !at.Volume.Remote() || slices.Contains(first, key) {
			keys = append(keys, key)
		}
		if pl.storage.Locate(key).Volume.Remote() { // its other users need not follow
			continue
		}
		for _, u := range pl.Users(key) {
			if !counted[u.Slot.ID] {
				counted[u.Slot.ID], users = true, append(users, u)
				for _, use := range u.Workload.Claims(u.Workload.Template, u.Slot.ID.Index) {
					next = append(next, use.Claim)
				}
			}
		}
	}
	slices.Sort(keys)
	return keys, users
}

// Borrower finds a workload that mounts the directory of a volume as a hostPath, as Compose does with a volume of
// another project; empty if there is none.
func (pl *Planner) Borrower(volume string) state.Key {
	for _, uid := range step.SortedUIDs(pl.catalog.Workloads()) {
		w := pl.catalog.Workload(uid)
		for _, v := range w.Template.Spec.Volumes {
			if v.HostPath != nil && slices.Contains(strings.Split(v.HostPath.Path, "/"), volume) {
				return w.Key
			}
		}
	}
	return ""
}

// Together finds one other node than this one on which all of some slots could run if their data
// were there: the node that is wished for, or else the best. Otherwise it says why there is none.
func (pl *Planner) Together(users []User, wish string) (node, why string) {
	view := pl.CopyView()
	release(view, users)
	view.Refused = func(slot state.SlotID, node string) (string, bool) {
		if node == pl.env.Node {
			return "the data is leaving that node", true
		}
		return pl.refusals.by(slot, node)
	}
	node = wish
	view.Pin = func(*state.Workload, state.SlotID) scheduler.Pin { return scheduler.Pin{Keeps: true, Node: node} }
	for _, u := range users {
		unplaced := state.Slot{ID: u.Slot.ID, Namespace: u.Slot.Namespace, Owner: u.Slot.Owner}
		placed := scheduler.Place(view, u.Workload, []state.Slot{unplaced})
		if len(placed.Decisions) == 0 {
			return "", fmt.Sprintf("%s: %s", u.Workload.Key, placed.Reasons[0].Text)
		}
		node = placed.Decisions[0].Home.Node
	}
	if node != "" {
		return node, ""
	}
	for _, n := range view.Nodes { // no pod has a say
		if n.Name != pl.env.Node && n.Health == scheduler.Serving && !n.Silent && !n.Unschedulable {
			return n.Name, ""
		}
	}
	return "", "no other node is ready"
}
