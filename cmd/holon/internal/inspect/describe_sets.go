package inspect

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
)

func describeStatefulSet(ctx context.Context, c *client.Client, d *description, o cli.Object) error {
	var s appsv1.StatefulSet
	if err := o.Into(&s); err != nil {
		return err
	}
	d.line(0, "Name:\t%s", s.Name)
	d.line(0, "Namespace:\t%s", s.Namespace)
	d.line(0, "CreationTimestamp:\t%s", timeText(s.CreationTimestamp.Time))
	d.line(0, "Selector:\t%s", metav1.FormatLabelSelector(s.Spec.Selector))
	d.labels(o)
	d.line(0, "Replicas:\t%d desired | %d total", cli.WantedReplicas(s.Spec.Replicas), s.Status.Replicas)
	d.line(0, "Update Strategy:\t%s", s.Spec.UpdateStrategy.Type)
	if r := s.Spec.UpdateStrategy.RollingUpdate; r != nil && r.Partition != nil {
		d.line(1, "Partition:\t%d", *r.Partition)
	}
	d.line(0, "Pod Management:\t%s", s.Spec.PodManagementPolicy)
	d.line(0, "Revisions:\t%s current, %s update", s.Status.CurrentRevision, s.Status.UpdateRevision)
	return describePods(ctx, c, d, s.Namespace, s.Spec.Selector, &s.Spec.Template)
}

func describeDaemonSet(ctx context.Context, c *client.Client, d *description, o cli.Object) error {
	var s appsv1.DaemonSet
	if err := o.Into(&s); err != nil {
		return err
	}
	n := &s.Status
	d.line(0, "Name:\t%s", s.Name)
	d.line(0, "Namespace:\t%s", s.Namespace)
	d.line(0, "Selector:\t%s", metav1.FormatLabelSelector(s.Spec.Selector))
	d.line(0, "Node-Selector:\t%s", metav1.FormatLabelSelector(&metav1.LabelSelector{MatchLabels: s.Spec.Template.Spec.NodeSelector}))
	d.labels(o)
	d.line(0, "Desired Number of Nodes Scheduled:\t%d", n.DesiredNumberScheduled)
	d.line(0, "Current Number of Nodes Scheduled:\t%d", n.CurrentNumberScheduled)
	d.line(0, "Number of Nodes Scheduled with Up-to-date Pods:\t%d", n.UpdatedNumberScheduled)
	d.line(0, "Number of Nodes Scheduled with Available Pods:\t%d", n.NumberAvailable)
	d.line(0, "Number of Nodes Misscheduled:\t%d", n.NumberMisscheduled)
	return describePods(ctx, c, d, s.Namespace, s.Spec.Selector, &s.Spec.Template)
}

// describePods tells how the pods of a workload are, and what they are made from.
func describePods(
	ctx context.Context, c *client.Client, d *description, namespace string, selector *metav1.LabelSelector, t *corev1.PodTemplateSpec,
) error {
	counts, err := phasesOf(ctx, c, namespace, metav1.FormatLabelSelector(selector))
	if err != nil {
		return err
	}
	d.line(0, "Pods Status:\t%d Running / %d Waiting / %d Succeeded / %d Failed",
		counts[corev1.PodRunning], counts[corev1.PodPending], counts[corev1.PodSucceeded], counts[corev1.PodFailed])
	d.template(t)
	return nil
}
