package show

import (
	"maps"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// budget is a PodDisruptionBudget and how its pods are. The counts are kept by workload, so that a
// change of one costs no look at the others.
type budget struct {
	*state.Budget
	parts map[crdt.UID]state.BudgetCounts // of the workloads that it selects
	sum   state.BudgetCounts
}

// deriveBudgets counts the workloads that are due in every budget, and all workloads in a budget that
// has changed, and shows what differs.
func (pr *Presenter) deriveBudgets() {
	changed := map[state.Key]bool{}
	for key, b := range pr.budgets {
		for uid := range pr.due {
			if pr.recount(b, uid) {
				changed[key] = true
			}
		}
	}
	for key := range pr.dueKeys {
		if resource, namespace, name := key.Split(); resource == state.Budgets {
			delete(pr.budgets, key)
			if b := pr.catalog.Budgets(namespace)[name]; b != nil {
				pr.budgets[key] = pr.countAll(b)
			}
			changed[key] = true
		}
	}
	type inputs struct {
		token uint64
		sum   state.BudgetCounts
	}
	for _, key := range step.SortedKeys(changed) {
		if b := pr.budgets[key]; b == nil {
			pr.board.RetractIfShown(key)
		} else if token := pr.env.Token(key); pr.board.Outdated(key, inputs{token, b.sum}) {
			pr.board.Publish(key, state.BudgetFace(b.Budget, b.sum), token)
		}
	}
}

// recount counts one workload again, and reports whether the budget has changed.
func (pr *Presenter) recount(b *budget, uid crdt.UID) bool {
	before := b.parts[uid]
	delete(b.parts, uid)
	var now state.BudgetCounts
	if w := pr.catalog.Workload(uid); w != nil && b.Selects(w) {
		now = pr.budgetCounts(w)
		b.parts[uid] = now
	}
	b.sum = b.sum.Minus(before).Plus(now)
	return before != now
}

func (pr *Presenter) countAll(spec *state.Budget) *budget {
	b := &budget{Budget: spec, parts: map[crdt.UID]state.BudgetCounts{}}
	for uid := range pr.catalog.Workloads() { // sums: their order does not matter
		pr.recount(b, uid)
	}
	return b
}

// budgetCounts takes the counts from the workload's sheet if that is up to date.
func (pr *Presenter) budgetCounts(w *state.Workload) state.BudgetCounts {
	if sh := pr.sheets[w.UID]; sh != nil && len(sh.stale) == 0 {
		return state.BudgetCounts{Expected: sh.sum.Total.Wanted, Healthy: sh.sum.Total.Healthy, Moving: sh.sum.Total.Moving}
	}
	return pr.cluster.BudgetCounts(pr.plan.View(), w)
}

func (pr *Presenter) auditBudgets(say step.Say) {
	for _, b := range pr.budgets {
		if fresh := pr.countAll(b.Budget); fresh.sum != b.sum || !maps.Equal(fresh.parts, b.parts) {
			say("%s counts %+v, kept is %+v", b.Key, fresh.sum, b.sum)
		}
	}
}
