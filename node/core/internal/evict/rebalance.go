package evict

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// Move is a home that Rebalance moves, or would.
type Move struct {
	Key      state.Key // of the workload
	Slot     state.SlotIndex
	From, To string
	Why      string
}

// Bounds of one Rebalance: what a user may ask for, and how often it looks for a
// better place before it is content with the moves that it has.
const (
	RebalanceMovesMax = 1000
	rebalanceLooks    = 1 << 14
)

// Rebalance plans the moves on a copy of the view and writes them in the same Step, so
// that they rest on the majority and on the terms that they were planned with. A home
// that moves is handed over: whoever runs the slot goes on until the new home is ready.
// It runs only on request, because automatic moves come at the wrong time. Stored
// requests would need a lifecycle of their own.
func (mv *Mover) Rebalance(most int, dryRun bool) ([]Move, error) {
	view := mv.plan.View()
	switch {
	case view == nil || !mv.plan.Settled():
		return nil, fmt.Errorf("%w: this node has just started", step.ErrStays)
	case !mv.roster.Majority():
		return nil, fmt.Errorf("%w: this node cannot reach a majority, without which no pod moves for good", step.ErrStays)
	}
	if mv.roster.HomesHeld() {
		return nil, fmt.Errorf("%w: many members disappeared at once, so no pod moves for good for now", step.ErrStays)
	}
	b := balancer{mv: mv, view: mv.plan.CopyView(), allowed: map[*state.Budget]int{}, max: min(most, RebalanceMovesMax)}
	b.plan()
	if dryRun {
		return b.moves, nil
	}
	for i, m := range b.moves {
		if err := mv.moveHome(b.moved[i].workload, &b.moved[i].slot, m.To, "Rebalanced", m.Why); err != nil {
			return b.moves[:i], err
		}
	}
	return b.moves, nil
}

// balancer looks for moves in a view of its own.
type balancer struct {
	mv      *Mover
	view    *scheduler.View
	allowed map[*state.Budget]int // how many more moves each allows; missing: not counted yet
	max     int
	looks   int
	moves   []Move
	moved   []movable
}

type movable struct {
	workload *state.Workload
	slot     state.Slot
	room     int64 // of its home
	gone     bool
}

// plan goes through the slots, those on the fullest nodes first, again and again until
// nothing gets better. Each slot moves once.
func (b *balancer) plan() {
	slots := b.movable()
	for again := true; again; {
		again = false
		for i := range slots {
			if len(b.moves) >= b.max || b.looks >= rebalanceLooks {
				return
			}
			again = b.try(&slots[i]) || again
		}
	}
}

// movable lists the slots that run at home, whole and alone, and may move.
func (b *balancer) movable() (list []movable) {
	for _, uid := range step.SortedUIDs(b.mv.catalog.Workloads()) {
		w := b.mv.catalog.Workload(uid)
		if !w.StandIn || workload.TraitsOf(w).Exclusive { // no set stops without need
			continue
		}
		for _, s := range b.mv.plan.Slots(w) {
			if home := b.view.Node(s.Home.Node); home != nil && b.view.Assigned(w, &s) == home.Name && s.Run.Prev == "" && b.mv.statuses.AvailableOn(&s, home.Name) {
				list = append(list, movable{workload: w, slot: s, room: scheduler.Room(home)})
			}
		}
	}
	slices.SortStableFunc(list, func(a, o movable) int {
		return cmp.Or(cmp.Compare(a.room, o.room), cmp.Compare(a.workload.Key, o.workload.Key), cmp.Compare(a.slot.ID.Index, o.slot.ID.Index))
	})
	return list
}

func (b *balancer) try(m *movable) bool {
	budgets := b.mv.budgetsOf(m.workload)
	if m.gone || slices.ContainsFunc(budgets, b.exhausted) {
		return false
	}
	b.looks++
	from := m.slot.Home.Node
	to, why := scheduler.Better(b.view, m.workload, &m.slot, from)
	if to == "" {
		return false
	}
	b.view.Release(m.workload, from) // it could, or there would be no better one
	b.view.Occupy(m.workload, to)
	for _, o := range budgets {
		b.allowed[o]--
	}
	m.gone = true
	b.moves = append(b.moves, Move{Key: m.workload.Key, Slot: m.slot.ID.Index, From: from, To: to, Why: why})
	b.moved = append(b.moved, *m)
	return true
}

func (b *balancer) exhausted(budget *state.Budget) bool {
	if _, counted := b.allowed[budget]; !counted {
		b.allowed[budget] = budget.Allowed(b.mv.counts(budget))
	}
	return b.allowed[budget] <= 0
}
