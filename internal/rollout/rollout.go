// Package rollout says how far the rollout of a Deployment, StatefulSet or DaemonSet is, in kubectl's words.
package rollout

import (
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// ErrByHand is for a workload whose pods are replaced only when somebody deletes them.
var ErrByHand = errors.New("rollout status is only available for RollingUpdate strategy type")

var progresses = map[string]func(object map[string]any) (text string, done bool, err error){
	"Deployment": typed(deploymentProgress), "StatefulSet": typed(setProgress), "DaemonSet": typed(daemonProgress),
}

// Has reports whether the objects of a kind are rolled out.
func Has(kind string) bool { return progresses[kind] != nil }

// Progress is done when all pods of a workload are of its present template, and ready. It fails if the rollout has.
func Progress(object map[string]any) (text string, done bool, err error) {
	kind, _ := object["kind"].(string)
	if !Has(kind) {
		return "", false, fmt.Errorf("a %s has no rollouts", kind)
	}
	return progresses[kind](object)
}

func typed[T any](progress func(*T) (string, bool, error)) func(map[string]any) (string, bool, error) {
	return func(object map[string]any) (string, bool, error) {
		var o T
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &o); err != nil {
			return "", false, err
		}
		return progress(&o)
	}
}

func wantedOf(replicas *int32) int32 {
	if replicas == nil {
		return 1
	}
	return *replicas
}

func deploymentProgress(d *appsv1.Deployment) (text string, done bool, err error) {
	name, n := d.Name, &d.Status
	if d.Generation > n.ObservedGeneration {
		return "Waiting for deployment spec update to be observed...", false, nil
	}
	for _, c := range n.Conditions {
		if c.Type == appsv1.DeploymentProgressing && c.Reason == "ProgressDeadlineExceeded" {
			return "", false, fmt.Errorf("deployment %q exceeded its progress deadline; see 'holon why deploy/%s'", name, name)
		}
	}
	wanted, updated, all, available := wantedOf(d.Spec.Replicas), n.UpdatedReplicas, n.Replicas, n.AvailableReplicas
	waiting := fmt.Sprintf("Waiting for deployment %q rollout to finish: ", name)
	switch {
	case updated < wanted:
		return waiting + fmt.Sprintf("%d out of %d new replicas have been updated...", updated, wanted), false, nil
	case all > updated:
		return waiting + fmt.Sprintf("%d old replicas are pending termination...", all-updated), false, nil
	case available < updated:
		return waiting + fmt.Sprintf("%d of %d updated replicas are available...", available, updated), false, nil
	}
	return fmt.Sprintf("deployment %q successfully rolled out", name), true, nil
}

func setProgress(s *appsv1.StatefulSet) (text string, done bool, err error) {
	wanted, n := wantedOf(s.Spec.Replicas), &s.Status
	switch r := s.Spec.UpdateStrategy.RollingUpdate; {
	case s.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType:
		return "", false, ErrByHand
	case s.Generation > n.ObservedGeneration:
		return "Waiting for statefulset spec update to be observed...", false, nil
	case n.ReadyReplicas < wanted:
		return fmt.Sprintf("Waiting for %d pods to be ready...", wanted-n.ReadyReplicas), false, nil
	case r != nil && r.Partition != nil && *r.Partition > 0:
		if n.UpdatedReplicas < wanted-*r.Partition {
			return fmt.Sprintf("Waiting for partitioned roll out to finish: %d out of %d new pods have been updated...",
				n.UpdatedReplicas, wanted-*r.Partition), false, nil
		}
		return fmt.Sprintf("partitioned roll out complete: %d new pods have been updated...", n.UpdatedReplicas), true, nil
	case n.UpdateRevision != n.CurrentRevision:
		return fmt.Sprintf("waiting for statefulset rolling update to complete %d pods at revision %s...",
			n.UpdatedReplicas, n.UpdateRevision), false, nil
	}
	return fmt.Sprintf("statefulset rolling update complete %d pods at revision %s...", n.CurrentReplicas, n.CurrentRevision), true, nil
}

func daemonProgress(d *appsv1.DaemonSet) (text string, done bool, err error) {
	n := &d.Status
	waiting := fmt.Sprintf("Waiting for daemon set %q rollout to finish: ", d.Name)
	switch {
	case d.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType:
		return "", false, ErrByHand
	case d.Generation > n.ObservedGeneration:
		return "Waiting for daemon set spec update to be observed...", false, nil
	case n.UpdatedNumberScheduled < n.DesiredNumberScheduled:
		return waiting + fmt.Sprintf("%d out of %d new pods have been updated...", n.UpdatedNumberScheduled, n.DesiredNumberScheduled), false, nil
	case n.NumberAvailable < n.DesiredNumberScheduled:
		return waiting + fmt.Sprintf("%d of %d updated pods are available...", n.NumberAvailable, n.DesiredNumberScheduled), false, nil
	}
	return fmt.Sprintf("daemon set %q successfully rolled out", d.Name), true, nil
}
