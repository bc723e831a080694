package plan

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// Pin says where the claims of a slot tie it. A claim without data yet goes where another
// slot is placed that uses it, since the two will need the same node.
func (pl *Planner) Pin(w *state.Workload, id state.SlotID) scheduler.Pin {
	return pl.pin(w, id, w.Claims(w.Template, id.Index), nil)
}

// pin goes by some of the slot's claims, and takes the volumes that would fail over for having done so.
func (pl *Planner) pin(w *state.Workload, id state.SlotID, uses []state.ClaimUse, then map[state.Key]*VolumeFate) scheduler.Pin {
	pin := scheduler.Pin{Keeps: len(uses) > 0}
	remote, many := 0, 0
	home := pl.catalog.Slots(w.UID)[id.Index].Home.Node
	for _, use := range uses {
		at := pl.storage.Locate(use.Claim)
		claim := at.Claim
		if claim == nil {
			_, _, name := use.Claim.Split()
			pin.Missing = cmp.Or(pin.Missing, fmt.Sprintf("persistentvolumeclaim %q not found", name))
			continue
		}
		node, pledged := claim.Node, false
		if f := then[use.Claim]; f != nil && f.To != "" {
			node = f.To
		}
		if at.Waits != "" {
			_, _, name := use.Claim.Split()
			pin.Missing = cmp.Or(pin.Missing, fmt.Sprintf("persistentvolumeclaim %q has no volume: %s", name, at.Waits))
			continue
		}
		if at.Volume.Remote() {
			pin.Regions = append(pin.Regions, scheduler.RegionOf(at.Volume.Spec.NodeAffinity))
			remote, many = remote+1, many+step.Count(claim.ForMany())
			continue
		}
		if v := at.Volume; v != nil && node == "" {
			node = v.Node
			pin.Regions = append(pin.Regions, scheduler.RegionOf(v.Spec.NodeAffinity))
		}
		if node == "" {
			pin.Freed = pin.Freed || claim.From != "" && claim.From == home
			pin.Replicates = pin.Replicates || at.Volume == nil && pl.storage.Replicates(claim)
			pin.Shared = pin.Shared || len(w.ClaimTemplates) == 0
			if home == "" {
				node = pl.pledged(claim, id)
				pledged = node != ""
			}
		}
		switch copied := claim.Replicated() && len(claim.Custody.Copies) > 0; {
		case node == "":
		case node == pin.Node:
			if pin.Pledged = pin.Pledged && pledged; pin.Copied && !copied {
				pin.Claim, pin.Copied = use.Claim, false // this is the one that the pod would wait for
			}
		case pin.Node == "":
			pin.Node, pin.Claim, pin.Pledged, pin.Copied = node, use.Claim, pledged, copied
		default:
			pin.Missing = cmp.Or(pin.Missing, fmt.Sprintf("its volumes are on different nodes: %s is on %s, %s is on %s", use.Claim, node, pin.Claim, pin.Node))
		}
	}
	pin.Freed = pin.Freed && pin.Node == ""
	pin.Remote, pin.Many = pin.Keeps && remote == len(uses), pin.Keeps && many == len(uses)
	return pin
}

// pledged is the node of the first other slot that uses an unbound claim and has a home
// that serves; empty: there is none.
func (pl *Planner) pledged(claim *state.Claim, but state.SlotID) (node string) {
	var first state.SlotID
	for uid, w := range pl.catalog.Workloads() {
		if w.Namespace != claim.Namespace || !w.Keeps() || !w.UsesClaim(w.Template, claim.Name) {
			continue
		}
		for index, s := range pl.catalog.Slots(uid) {
			if s.ID == but || s.Home.Node == "" || s.Home.Node == claim.From || !pl.Wants(w, index) || !uses(w, index, claim.Key) || pl.catalog.Health(s.Home.Node) != scheduler.Serving {
				continue
			}
			if node == "" || cmp.Or(uid.Compare(first.Workload), cmp.Compare(index, first.Index)) < 0 {
				node, first = s.Home.Node, s.ID
			}
		}
	}
	return node
}

func uses(w *state.Workload, index state.SlotIndex, claim state.Key) bool {
	for _, use := range w.Claims(w.Template, index) {
		if use.Claim == claim {
			return true
		}
	}
	return false
}

// UnheardUser is the unreachable home of a slot that uses a claim, if there is one. It may have
// bound the claim without anybody hearing of it.
func (pl *Planner) UnheardUser(claim state.Key) string {
	_, namespace, _ := claim.Split()
	for _, uid := range step.SortedUIDs(pl.catalog.Workloads()) {
		w := pl.catalog.Workload(uid)
		if w.Namespace != namespace || !w.Keeps() {
			continue
		}
		for _, s := range pl.Slots(w) {
			if s.Home.Node != "" && !pl.roster.Live(s.Home.Node) && uses(w, s.ID.Index, claim) {
				return s.Home.Node
			}
		}
	}
	return ""
}

// ServesAlone reports whether a node, by its last status, has a ready pod that no other node could take over.
func (pl *Planner) ServesAlone(status *state.NodeStatus) bool {
	return slices.ContainsFunc(status.Runs, func(r state.RunStatus) bool {
		w := pl.catalog.Workload(r.Slot.Workload)
		if w == nil || !r.Ready || w.Daemon() || w.Job != nil {
			return false
		}
		if pin := pl.Pin(w, r.Slot); pin.Node != "" {
			return pin.Node == status.Node && !pin.Copied
		}
		return !pl.statuses.Served(r.Slot)
	})
}
