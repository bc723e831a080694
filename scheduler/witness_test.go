package scheduler_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/scheduler"
)

func TestAWitnessGetsNoPods(t *testing.T) {
	x := uniform(1, 1)
	x.w.Template.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	x.nodes[0].Labels, x.nodes[0].Allocatable.Pods = map[string]string{scheduler.WitnessLabel: "true"}, 0
	v := x.view(x.order())
	for _, placed := range []bool{false, true} {
		if v.Hosts(x.w, v.Nodes[0], placed) == "" {
			t.Errorf("it has a slot of a DaemonSet; had one before: %v", placed)
		}
	}
	if plan := fmt.Sprintf("%+v", x.place()); !strings.Contains(plan, "witnesses") {
		t.Errorf("the plan does not say why the pod waits: %s", plan)
	}
}
