package update

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
)

// It is the turn of the node that a Lease names. The Lease does not expire: a node that never came back is the reason to stop.
// Nor is it a lock (see valid.LeaseMode): each side of a partition has its own, which is harmless, because pods run on without their daemons.
const (
	leaseName  = "holon-update"
	leasesPath = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
	leasePath  = leasesPath + "/" + leaseName

	// mergeDelay is how long nodes that have created the Lease at the same time get to learn whose has won.
	mergeDelay = 2 * time.Second
)

// takeTurn waits for as long as the turn keeps passing from node to node.
func (u *updater) takeTurn(ctx context.Context, self string) error {
	progress := u.app.StartProgress("checking that no other node is being updated")
	defer progress.Stop()
	last, since, claimed := "", time.Now(), false
	for {
		holder, err := u.holder(ctx)
		if holder != last {
			last, since = holder, time.Now()
		}
		switch {
		case err != nil:
		case holder == self, u.force && claimed: // a forced update does not fight for the Lease
			return nil
		case holder == "":
			claimed, err = true, u.claim(ctx, self)
		case u.force:
			err = u.endTurn(ctx, holder)
		case time.Since(since) > u.timeout:
			return fmt.Errorf("%s has not finished its update after %v, so this node was left alone; "+
				"run 'holon update' there, or use --force here", holder, u.timeout)
		default:
			progress.Update("waiting for %s to finish its update", holder)
			err = typed.Pause(ctx, pollInterval)
		}
		if ctx.Err() != nil { // an interrupted wait must not hold up the others
			return errors.Join(ctx.Err(), u.endTurn(context.WithoutCancel(ctx), self))
		}
		if err != nil && u.force {
			return nil
		}
		if err != nil {
			return fmt.Errorf("cannot take this node's turn: %s; to update it anyway, use --force", client.ErrorText(err))
		}
	}
}

// holder is the node whose turn it is; empty: nobody's.
func (u *updater) holder(ctx context.Context) (string, error) {
	var lease coordinationv1.Lease
	switch err := u.node.Get(ctx, leasePath, nil, &lease); {
	case apierrors.IsNotFound(err):
		return "", nil
	case err != nil:
		return "", err
	case lease.Spec.HolderIdentity == nil || *lease.Spec.HolderIdentity == "":
		return "an unnamed node", nil
	}
	return *lease.Spec.HolderIdentity, nil
}

func (u *updater) claim(ctx context.Context, self string) error {
	body, err := json.Marshal(coordinationv1.Lease{
		TypeMeta:   metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
		ObjectMeta: metav1.ObjectMeta{Name: leaseName},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: &self},
	})
	if err != nil {
		return err
	}
	_, err = u.node.Do(ctx, client.Request{Method: http.MethodPost, Path: leasesPath, Body: body})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return typed.Pause(ctx, mergeDelay)
}

// endTurn deletes the Lease if it names that node.
func (u *updater) endTurn(ctx context.Context, node string) error {
	if holder, err := u.holder(ctx); err != nil || holder != node {
		return err
	}
	if _, err := u.node.Do(ctx, client.Request{Method: http.MethodDelete, Path: leasePath}); !apierrors.IsNotFound(err) {
		return err
	}
	return nil
}
