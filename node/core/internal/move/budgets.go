package move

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
	if !mv.statuses.EitherAvailableOn(s, node) && (b.AlwaysAllow || sum.Healthy >= desired && desired > 0 || !mv.liveRun(s, node)) {
		return nil
	}
	if b.Allowed(sum) > 0 {
		return nil
	}
	return &BudgetError{Budget: b.Key, Needs: desired, Has: sum.Healthy - sum.Moving}
}

// liveRun reports whether a run of a slot has started on a node and is not over.
func (mv *Mover) liveRun(s *state.Slot, node string) bool {
	for _, r := range mv.statuses.Runs(s.ID.Workload)[node] {
		if r.Slot == s.ID && r.Phase == state.Running {
			return true
		}
	}
	return false
}
