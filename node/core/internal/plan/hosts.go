package plan

import (
	"cmp"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// Host is what the scheduler says of a node as the place of some replicated volumes.
type Host struct {
	Runs int    // how many of their slots could run there now
	Why  string // the others could not; empty: there are none
	// Barred says that one of the slots can never run there, although it can elsewhere.
	Barred bool
}

// Serves reports whether the volumes would be of use on the node.
func (h Host) Serves() bool { return !h.Barred && (h.Runs > 0 || h.Why == "") }

// Hosts asks the scheduler, for every node, what would become of some slots if their replicated volumes were there. Their other
// volumes stay where they are. A slot that no node suits bars none, so one mistaken manifest does not tie down the others.
func (pl *Planner) Hosts(users []User) map[string]Host {
	users = slices.DeleteFunc(slices.Clone(users), func(u User) bool { return workload.TraitsOf(u.Workload).PerNode }) // every node has one of these
	view := pl.CopyView()
	runners, pins := release(view, users), make([]scheduler.Pin, len(users))
	for i, u := range users {
		if pl.editedAway(u, view.Node(runners[i])) {
			runners[i] = ""
		}
		staying := slices.DeleteFunc(u.Workload.Claims(u.Workload.Template, u.Slot.ID.Index), func(use state.ClaimUse) bool {
			claim := pl.storage.Locate(use.Claim).Claim
			return claim != nil && claim.Replicated()
		})
		if pins[i] = pl.pin(u.Workload, u.Slot.ID, staying, nil); pins[i].Pledged {
			pins[i].Node = ""
		}
	}
	obstacles, suited := map[string][]scheduler.Obstacle{}, make([]bool, len(users))
	for _, n := range view.Nodes {
		obstacles[n.Name] = tryAll(view, users, pins, runners, n.Name)
		for i, o := range obstacles[n.Name] {
			suited[i] = suited[i] || !o.Lasting
		}
	}
	hosts := make(map[string]Host, len(obstacles))
	for node, list := range obstacles {
		var h Host
		for i, o := range list {
			why := string(users[i].Workload.Key) + ": " + o.Why
			switch {
			case o.Why == "":
				h.Runs++
			case o.Lasting && suited[i] && !h.Barred:
				h.Barred, h.Why = true, why
			default:
				h.Why = cmp.Or(h.Why, why)
			}
		}
		hosts[node] = h
	}
	return hosts
}

// editedAway reports whether a slot runs on a node that its template no longer asks for. If the node has merely lost a label, no earlier
// template matches it either, and the pod may stay, as in Kubernetes.
func (pl *Planner) editedAway(u User, runner *scheduler.Node) bool {
	w := u.Workload
	if runner == nil || runner.Unknown || u.Slot.Run.Revision != w.Revision || runner.Matches(&w.Template.Spec) {
		return false
	}
	for _, earlier := range pl.catalog.Revisions(w.UID) {
		if runner.Matches(&earlier.Template.Spec) {
			return true
		}
	}
	return false
}

// release takes some slots out of a view, so that they are not in their own way, and returns the nodes that run them.
func release(view *scheduler.View, users []User) (runners []string) {
	for i := range users {
		runners = append(runners, view.Assigned(users[i].Workload, &users[i].Slot))
	}
	for i, node := range runners {
		view.Release(users[i].Workload, node)
	}
	return runners
}

// tryAll puts slots on one node, one after the other, and takes them off again. A slot that runs there already may stay, also on a
// cordoned node. One that fails gets another try after the others, which it may have an affinity to.
func tryAll(view *scheduler.View, users []User, pins []scheduler.Pin, runners []string, node string) []scheduler.Obstacle {
	obstacles, booked := make([]scheduler.Obstacle, len(users)), make([]bool, len(users))
	for i, u := range users {
		if booked[i] = runners[i] == node; booked[i] {
			view.Occupy(u.Workload, node)
		}
	}
	for range min(len(users), 2) {
		for i, u := range users {
			if booked[i] {
				continue
			}
			if obstacles[i] = scheduler.Try(view, u.Workload, u.Slot.ID, pins[i], node); obstacles[i].Why == "" {
				view.Occupy(u.Workload, node)
				booked[i] = true
			}
		}
	}
	for i, u := range users {
		if booked[i] {
			view.Release(u.Workload, node)
		}
	}
	return obstacles
}
