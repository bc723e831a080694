package released

import (
	"context"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
)

// DataKeyKeeper is the part of api.Keys that has routes of its own.
type DataKeyKeeper interface {
	RotateDataKey(ctx context.Context) (string, error)
	DataKeys(ctx context.Context) ([]holonv1.DataKeyInfo, error)
}

// DataKeys lists and rotates the keys that encrypt Secrets.
func DataKeys(b DataKeyKeeper) []route.Row {
	return []route.Row{{
		Method: "GET", Path: holonv1.DataKeysPath,
		Serve: route.JSON(func(c *route.Call, _ route.None) (holonv1.DataKeyList, error) {
			keys, err := b.DataKeys(c.Context())
			return holonv1.DataKeyList{Items: append([]holonv1.DataKeyInfo{}, keys...)}, err
		}),
	}, {
		Method: "POST", Path: holonv1.DataKeysPath, Code: http.StatusCreated,
		Serve: route.JSON(func(c *route.Call, _ route.None) (holonv1.DataKeyInfo, error) {
			id, err := b.RotateDataKey(c.Context())
			return holonv1.DataKeyInfo{ID: id, Newest: true, Here: true}, route.ErrorFor(err, route.Resource("datakeys"), id)
		}),
	}}
}

// KeyRotator is a Backend that replaces the cluster key and the API's CA.
type KeyRotator interface {
	// RotationPlan says what a rotation would make of each member now.
	RotationPlan(ctx context.Context) (holonv1.RotationPlan, error)
	// RotateKeys gives new keys to this node and to the peers in keep, and shuts out all other members. It goes on
	// when ctx ends. After it has returned nil, this node's daemon restarts.
	RotateKeys(ctx context.Context, keep []string, progress func(string)) error
}

// Rotation serves `holon node evict --rotate`.
func Rotation(b KeyRotator) []route.Row {
	plan := route.JSON(func(c *route.Call, _ route.None) (holonv1.RotationPlan, error) { return b.RotationPlan(c.Context()) })
	rotate := route.Progress(func(_ *route.Call, ask holonv1.RotationRequest) (route.Work, error) {
		if len(ask.Keep) == 0 {
			return nil, apierrors.NewBadRequest("keep must list the peer IDs of all members that get the new keys")
		}
		return func(ctx context.Context, progress func(string)) error { return b.RotateKeys(ctx, ask.Keep, progress) }, nil
	})
	return []route.Row{
		{Method: "GET", Path: holonv1.RotationPath, Serve: onSocket(plan)},
		{Method: "POST", Path: holonv1.RotationPath, Serve: onSocket(rotate), Lasts: route.Always},
	}
}

// onSocket refuses everybody who has shown a credential, since the thief can forge any.
func onSocket(serve route.Handler) route.Handler {
	return func(c *route.Call) error {
		if who := access.ActorOf(c.Context()); who.Serial != "" || who.By != "" {
			return route.Error(http.StatusForbidden, metav1.StatusReasonForbidden, "keys are only rotated through a node's own socket, because a "+
				"thief can forge any kubeconfig; run the command on a member, as the user who runs its daemon and without a kubeconfig")
		}
		return serve(c)
	}
}
