package plan

import (
	"cmp"
	"fmt"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// Fates are what would become of slots if nodes were lost.
type Fates struct {
	Majority bool // more than half of the members would be seen
	Quorum   bool // a majority of the voters would be, or there are no voters
	Slots    []Fate
	Volumes  []VolumeFate
}

// VolumeFate is what would become of a replicated volume that has an image on a lost node.
type VolumeFate struct {
	Claim state.Key
	State string        // in one word: VolumeGoesOn and so on
	From  string        // its primary
	To    string        // the copy that would take over by itself; empty: none
	After time.Duration // how long that would wait
	Left  []string      // the nodes that would still have a usable image
	Why   string
}

// The states of a VolumeFate.
const (
	VolumeGoesOn         = "degraded" // its primary would go on with fewer copies
	VolumeFailsOver      = "fails over"
	VolumeNeedsPromotion = "needs promotion"
	VolumeStays          = "stays" // with its lost primary, since no other node can run its pods
	VolumeHeld           = "writes wait"
	VolumeLost           = "lost"
)

// Fate is what would become of a slot if nodes were lost.
type Fate struct {
	Key   state.Key // of the workload
	Slot  state.SlotIndex
	From  string // who runs it now
	To    string // who would; empty: nobody
	Home  bool   // it would belong there, sooner or later
	Why   string
	State string // in one word: FateMoves and so on
}

// The states of a Fate.
const (
	FateMoves   = "moves"
	FateWaits   = "waits"   // for room, or for a node that fits
	FateStays   = "stays"   // with its lost home: the kind, or the user, wants no other
	FateStopped = "stopped" // as no majority is left
)

// longGone is longer than any workload waits for a home.
const longGone = 10 * 365 * 24 * time.Hour

// WhatIf plans in a view without some nodes, long after they are lost, from what this
// node has: who would run what they run now, the most urgent first, and what would
// wait. It changes nothing. volumes is what package replicated expects of the same loss.
func (pl *Planner) WhatIf(lose []string, volumes []VolumeFate) (*Fates, error) {
	if pl.booking.view == nil || !pl.settled {
		return nil, fmt.Errorf("%w: this node has just started and does not know yet what runs where", step.ErrStays)
	}
	view := pl.emptyView()
	for _, name := range lose {
		n := view.Node(name)
		if n == nil {
			return nil, fmt.Errorf("%w: there is no member named %s", step.ErrNotFound, name)
		}
		n.Health, n.Since = scheduler.Lost, view.Now-longGone
	}
	for _, n := range view.Nodes {
		n.Unsteady = false
	}
	view.AloneSince -= longGone
	view.TogetherSince, view.Held = view.Now-longGone, false
	view.Majority = pl.roster.MajorityWithout(lose)
	then := map[state.Key]*VolumeFate{}
	for i := range volumes {
		then[volumes[i].Claim] = &volumes[i]
	}
	view.Pin = func(w *state.Workload, id state.SlotID) scheduler.Pin {
		return pl.pin(w, id, w.Claims(w.Template, id.Index), then)
	}
	b := booking{view: view, of: map[crdt.UID]booked{}}
	b.bookAll(pl.cluster)
	voters := pl.cluster.Votes
	fates := &Fates{Majority: view.Majority, Quorum: len(voters.View().Voters) == 0 || voters.QuorumWithout(lose...), Volumes: volumes}
	for _, uid := range byUrgency(pl.catalog, pl.catalog.Workloads()) {
		w := pl.catalog.Workload(uid)
		slots := workload.Of(w).Slots(pl.cluster, view, w)
		placed := scheduler.Place(view, w, slots)
		for i := range slots {
			f, changes := pl.fate(view, w, &slots[i], &placed, i)
			if f.From != "" && f.follow(w, then) {
				changes = true
			}
			if w.Term > 0 && !fates.Quorum && f.From != "" {
				f.To, f.Home, f.State, f.Why, changes = "", false, FateStopped, "it runs at most once, and its lease needs a majority of the voters", true
			}
			if changes {
				fates.Slots = append(fates.Slots, f)
			}
		}
	}
	return fates, nil
}

// follow adds to the fate of a slot that of its replicated volumes, and reports whether one of them changes it.
func (f *Fate) follow(w *state.Workload, then map[state.Key]*VolumeFate) bool {
	var moving *VolumeFate
	for _, use := range w.Claims(w.Template, f.Slot) {
		switch v := then[use.Claim]; {
		case v == nil || v.State == VolumeGoesOn:
		case v.State == VolumeFailsOver:
			moving = cmp.Or(moving, v)
		case v.State == VolumeHeld:
			f.To, f.Home, f.State, f.Why = "", false, FateStopped, v.words()
			return true
		default:
			f.To, f.Home, f.State, f.Why = "", false, FateStays, v.words()
			return true
		}
	}
	switch {
	case moving == nil:
	case f.To == "" && f.State != FateStopped:
		f.State, f.Why = FateWaits, moving.words()+", but the pod could not follow: "+f.Why
	case f.To != "":
		f.Why = moving.words()
	}
	return moving != nil
}

func (v *VolumeFate) words() string {
	_, _, name := v.Claim.Split()
	return "volume " + name + ": " + v.Why
}

// fate compares who runs a slot now with who would.
func (pl *Planner) fate(view *scheduler.View, w *state.Workload, s *state.Slot, placed *scheduler.Plan, i int) (f Fate, changes bool) {
	f = Fate{Key: w.Key, Slot: s.ID.Index, From: pl.Assigned(s), To: view.Assigned(w, s), Why: placed.Reasons[i].Text}
	if f.From == "" {
		return f, false // nobody runs it now
	}
	for _, d := range placed.Decisions {
		if d.Slot == s.ID && d.Home != nil {
			f.To, f.Home = d.Home.Node, true
		} else if d.Slot == s.ID && !d.Standby {
			f.To = d.StandIn.Node
		}
	}
	switch {
	case f.To != "":
		f.State = FateMoves
	case view.Stopped(w):
		f.State = FateStopped
	case !view.Away(w, s) || !view.GetsStandIn(w, s.ID):
		f.State = FateStays
	default:
		f.State = FateWaits
	}
	return f, f.To != f.From
}
