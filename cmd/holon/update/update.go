package update

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/internal/rollout"
	"holon/node/api/holonv1"
)

const (
	pollInterval   = 500 * time.Millisecond
	requestTimeout = 30 * time.Second
)

// nodeAPI is the part of client.Client that an update needs.
type nodeAPI interface {
	Get(ctx context.Context, path string, query url.Values, out any) error
	Do(ctx context.Context, r client.Request) ([]byte, error)
}

// updater updates one node.
type updater struct {
	app     *client.App
	force   bool
	timeout time.Duration

	node    nodeAPI
	restart func(context.Context) error
	running bool // the daemon has a process
	current bool // which runs this program
}

// health is what a node says of itself.
type health struct {
	name string
	node corev1.Node
	pods corev1.PodList
}

// run can be repeated after any failure. The turn is passed on only by a node that is well, which keeps a bad version from spreading.
func (u *updater) run(ctx context.Context) error {
	before := &health{}
	if !u.current {
		var err error
		if before, err = u.prepare(ctx); err != nil {
			return err
		}
		term.Fprintf(u.app.Err, "restarting the node; its pods keep running\n")
		if err := u.restart(ctx); err != nil {
			return err
		}
	}
	after, err := u.awaitRecovery(ctx, before)
	if err != nil {
		return err
	}
	if err := u.endTurn(ctx, after.name); err != nil {
		return fmt.Errorf("the node is updated, but cannot pass on its turn: %w; run 'holon update' again", err)
	}
	term.Fprintf(u.app.Out, "%s runs %s and is Ready\n", after.name, versionOf(&after.node))
	return nil
}

// prepare takes the turn, and returns the health that the node has to regain.
func (u *updater) prepare(ctx context.Context) (*health, error) {
	h, err := u.look(ctx)
	if err != nil && (!u.running || u.force) {
		return &health{}, nil // it is down anyway, and this version may be the remedy
	}
	if err != nil {
		return nil, fmt.Errorf("%s; to restart it without waiting for its turn, use --force", client.ErrorText(err))
	}
	if err := u.takeTurn(ctx, h.name); err != nil {
		return nil, err
	}
	return u.look(ctx)
}

func (u *updater) look(ctx context.Context) (*health, error) {
	var status holonv1.ClusterStatus
	if err := u.node.Get(ctx, client.StatusPath, nil, &status); err != nil {
		return nil, err
	}
	h := &health{name: status.Node}
	if err := u.node.Get(ctx, nodesPath+"/"+h.name, nil, &h.node); err != nil {
		return nil, err
	}
	return h, u.node.Get(ctx, "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName=" + h.name}}, &h.pods)
}

func (u *updater) awaitRecovery(ctx context.Context, before *health) (*health, error) {
	progress := u.app.StartProgress("waiting until the node and its pods are ready")
	defer progress.Stop()
	for deadline := time.Now().Add(u.timeout); ; {
		now, err := u.look(ctx)
		if err == nil {
			err = now.recovered(before)
		}
		if err == nil {
			return now, nil
		}
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("not ready after %v: %s; see 'journalctl -u holon', then run 'holon update' again "+
				"or install the previous version", u.timeout, client.ErrorText(err))
		}
		if err := typed.Pause(ctx, pollInterval); err != nil {
			return nil, err
		}
	}
}

// recovered says what is still missing. Pods that were not ready before, or have finished since, hold nothing up.
func (h *health) recovered(before *health) error {
	if !client.NodeReady(&h.node) {
		return errors.New("the node is NotReady")
	}
	for _, pod := range h.pods.Items {
		ended := pod.DeletionTimestamp != nil || rollout.PodEnded(&pod)
		wasReady := func(was corev1.Pod) bool {
			return was.Namespace == pod.Namespace && was.Name == pod.Name && client.PodReady(&was)
		}
		if !ended && !client.PodReady(&pod) && slices.ContainsFunc(before.pods.Items, wasReady) {
			return fmt.Errorf("pod %s/%s is no longer ready", pod.Namespace, pod.Name)
		}
	}
	return nil
}
