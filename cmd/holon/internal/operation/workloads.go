package operation

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/internal/power"
	"holon/internal/rollout"
	"holon/node/api/holonv1"
)

// Workloads are objects as they were read during the turn.
type Workloads = []*unstructured.Unstructured

// Read reads some workloads of an application.
func (op *Operation) Read(ctx context.Context, names []holonv1.AppWorkload) (all Workloads, _ error) {
	for _, w := range names {
		o, err := typed.Object(ctx, op.client, client.MustResource(w.Kind).Path(op.client.Namespace, w.Name))
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// Stop returns the workloads that it has changed. Their pods may still run.
func (op *Operation) Stop(ctx context.Context, workloads Workloads, why power.Reason) (Workloads, error) {
	return op.Change(ctx, workloads, func(o *unstructured.Unstructured) (power.Change, error) { return power.Stop(o, why), nil })
}

// Change judges all workloads before it changes any, and returns those that it has changed.
func (op *Operation) Change(ctx context.Context, workloads Workloads, judge func(*unstructured.Unstructured) (power.Change, error)) (changed Workloads, err error) {
	changes := make([]power.Change, len(workloads))
	for i, o := range workloads {
		if changes[i], err = judge(o); err != nil {
			return nil, fmt.Errorf("nothing was changed, because %s %w", NameOf(o), err)
		}
	}
	for i, o := range workloads {
		if changes[i].Warning != "" {
			op.app.Warn(NameOf(o) + " " + changes[i].Warning)
		}
		if changes[i].Patch == nil {
			continue
		}
		// The UID keeps the patch from a namesake that somebody has made meanwhile.
		patch := &unstructured.Unstructured{Object: changes[i].Patch}
		patch.SetUID(o.GetUID())
		if err := typed.Patch(ctx, op.client, client.MustResource(o.GetKind()).Path(o.GetNamespace(), o.GetName()), patch.Object); err != nil {
			return changed, err
		}
		changed = append(changed, o)
	}
	return changed, nil
}

// NameOf names a workload as kubectl does.
func NameOf(o *unstructured.Unstructured) string {
	return client.MustResource(o.GetKind()).Name(o.GetName())
}

// PodsLeft lists the pods of a workload that have not ended. Its status would not count those that are still ending.
func PodsLeft(ctx context.Context, c *client.Client, workload *unstructured.Unstructured) ([]corev1.Pod, error) {
	if workload.GetKind() == "CronJob" {
		return nil, nil
	}
	selector, err := cli.LabelSelector(workload, client.MustResource(workload.GetKind()))
	if err != nil {
		return nil, err
	}
	pods, err := cli.PodsOf(ctx, c, selector)
	return slices.DeleteFunc(pods, func(pod corev1.Pod) bool {
		owner, name := metav1.GetControllerOf(&pod), workload.GetName()
		if workload.GetKind() == "Deployment" { // through a ReplicaSet
			name += "-" + pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
		}
		return owner == nil || owner.Name != name || rollout.PodEnded(&pod)
	}), err
}
