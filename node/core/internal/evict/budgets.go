package evict

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"holon/crdt/state"
)

// BudgetError says that a disruption budget forbids an eviction now.
type BudgetError struct {
	Budget     state.Key
	Needs, Has int
}

func (e *BudgetError) Error() string {
	return fmt.Sprintf("%s needs %d healthy pods and has %d", e.Budget, e.Needs, e.Has)
}

// budgetsOf lists the budgets that count a workload, by name.
func (mv *Mover) budgetsOf(w *state.Workload) (list []*state.Budget) {
	of := mv.catalog.Budgets(w.Namespace)
	for _, name := range slices.Sorted(maps.Keys(of)) {
		if b := of[name]; b.Selects(w) {
			list = append(list, b)
		}
	}
	return list
}

// counts adds up the pods that a budget selects, as they are now.
func (mv *Mover) counts(b *state.Budget) (sum state.BudgetCounts) {
	for _, w := range mv.catalog.Workloads() {
		if b.Selects(w) {
			sum = sum.Plus(mv.cluster.BudgetCounts(mv.plan.View(), w))
		}
	}
	return sum
}

// spend asks the budget of a workload whether a pod on a node may be disrupted, as
// Kubernetes does: what is not ready may go if enough others are.
func (mv *Mover) spend(w *state.Workload, s *state.Slot, node string) error {
	budgets := mv.budgetsOf(w)
	if len(budgets) == 0 {
		return nil
	}
	if len(budgets) > 1 {
		return errors.New("This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.")
	}
	b, sum := budgets[0], mv.counts(budgets[0])
	desired := b.Desired(sum)
	if started, ready := mv.runOn(s, node); !ready && (b.AlwaysAllow || sum.Healthy >= desired && desired > 0 || !started) {
		return nil
	}
	if b.Allowed(sum) > 0 {
		return nil
	}
	return &BudgetError{Budget: b.Key, Needs: desired, Has: sum.Healthy - sum.Moving}
}

// runOn reports whether a run of a slot has started on a node and is not over, and whether one is ready. The user sees it as
// Ready from then on, though it does not count as healthy before it has lasted.
func (mv *Mover) runOn(s *state.Slot, node string) (started, ready bool) {
	for _, r := range mv.statuses.Runs(s.ID.Workload)[node] {
		if r.Slot == s.ID && r.Phase == state.Running {
			started, ready = true, ready || mv.statuses.Ready(node, r.Run)
		}
	}
	return started, ready
}
