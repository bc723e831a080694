package api

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
	"holon/node/internal/kube/route/released"
)

// Planner says why slots are where they are, and where they could be.
type Planner interface {
	// Why explains the placement of a workload, from this node's own state.
	Why(ctx context.Context, k cache.Key) (holonv1.Why, error)
	// Rebalance moves so many homes at most from crowded to emptier nodes, or says which it
	// would. It fails with ErrStays where the majority is not seen.
	Rebalance(ctx context.Context, most int, dryRun bool) (holonv1.Rebalanced, error)
	// WhatIf says, from what this node has, what would become of slots without nodes.
	WhatIf(ctx context.Context, lose []string) (holonv1.WhatIf, error)
}

// planRoutes serve `holon why`, `holon rebalance` and `holon what-if`.
func planRoutes(b Planner) []route.Row {
	why := func(c *route.Call, _ route.None) (holonv1.Why, error) {
		key, _ := objectOf(c)
		return b.Why(c.Context(), key)
	}
	noRebalance := fmt.Sprintf("the body is to be a RebalanceRequest with maxMoves of 1 to %d", holonv1.RebalanceMovesMax)
	rebalance := func(c *route.Call, ask holonv1.RebalanceRequest) (holonv1.Rebalanced, error) {
		if ask.MaxMoves < 1 || ask.MaxMoves > holonv1.RebalanceMovesMax {
			return holonv1.Rebalanced{}, apierrors.NewBadRequest(noRebalance)
		}
		return b.Rebalance(c.Context(), ask.MaxMoves, ask.DryRun)
	}
	whatIf := func(c *route.Call, _ route.None) (answer holonv1.WhatIf, err error) {
		lose := c.URL.Query()["lose"]
		if len(lose) == 0 {
			return answer, apierrors.NewBadRequest("specify the nodes to lose: ?lose=NODE&lose=NODE")
		}
		if answer, err = b.WhatIf(c.Context(), lose); err == nil {
			err = released.AddLosses(c.Server, &answer)
		}
		return answer, err
	}
	return []route.Row{
		{Method: "GET", Path: holonv1.WhyPath + ofObject, Serve: ifServed(route.JSON(why))},
		{Method: "POST", Path: holonv1.RebalancePath, Serve: route.JSON(rebalance), Errors: route.OfPlanning, Unreadable: route.Says(noRebalance)},
		{Method: "GET", Path: holonv1.WhatIfPath, Serve: route.JSON(whatIf), Errors: route.OfPlanning},
	}
}
