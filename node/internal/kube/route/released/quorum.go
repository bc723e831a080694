package released

import (
	"context"
	"errors"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/internal/kube/route"
)

// QuorumKeeper is a Backend that knows the cluster's voters.
type QuorumKeeper interface {
	// Quorum is who votes and who holds which pod's lease, as this node sees it.
	Quorum() holonv1.Quorum
	// RecoverQuorum chooses new voters among the members in reach, or says which it would. It fails with ErrInvalid
	// while the present ones can agree.
	RecoverQuorum(ctx context.Context, dryRun bool) (holonv1.QuorumRecovered, error)
}

// Quorum serves `holon quorum`.
func Quorum(b QuorumKeeper) []route.Row {
	show := func(c *route.Call, _ route.None) (holonv1.Quorum, error) {
		q := b.Quorum()
		q.Pods = slices.DeleteFunc(q.Pods, func(p holonv1.LeasedPod) bool { return !c.MaySee(view.ListRight(state.Pods, p.Namespace)) })
		return q, nil
	}
	recoverVoters := func(c *route.Call, ask holonv1.QuorumRecovery) (answer holonv1.QuorumRecovered, err error) {
		if !ask.DryRun && !ask.AcceptTwoCopies {
			return answer, apierrors.NewBadRequest("if the former voters are alive elsewhere, a recovery lets pods run twice: set acceptTwoCopies, or dryRun")
		}
		if answer, err = b.RecoverQuorum(c.Context(), ask.DryRun); errors.Is(err, holonv1.ErrInvalid) {
			err = route.Error(http.StatusConflict, metav1.StatusReasonConflict, "%s", route.Words(err, holonv1.ErrInvalid))
		}
		return answer, err
	}
	return []route.Row{
		{Method: "GET", Path: holonv1.QuorumPath, Serve: route.JSON(show)},
		{Method: "POST", Path: holonv1.RecoverQuorumPath, Serve: route.JSON(recoverVoters), Errors: route.OfPlanning},
	}
}
