package core

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
)

func TestANodeWithoutItsNetworkGetsNoNewPods(t *testing.T) {
	x := newCrowd(t, 1, state.Resources{CPU: 4000, Memory: 1 << 30, Pods: 8})
	tell := func(why string) (waiting int) {
		host := x.env.Host
		host.NetworkError = why
		x.Step(x.now, HostChanged{Host: host})
		x.hear()
		x.rest()
		for _, w := range x.catalog.Workloads() {
			if strings.Contains(x.plan.Reason(w, 0), "untolerated taint {"+corev1.TaintNodeNetworkUnavailable) {
				waiting++
			}
		}
		return waiting
	}
	const why = "this host has 10.96.5.0/24 on eth0"
	x.create(0, object{})
	tell("")
	if tell(why) != 0 || len(x.run.Report()) == 0 {
		t.Error("the pod that was there does not stay")
	}
	if said := x.roster.Statuses.Own().Conditions[0]; said.Type != string(corev1.NodeNetworkUnavailable) || !strings.Contains(said.Message, why) {
		t.Errorf("the node says %+v", said)
	}
	if x.create(0, object{}); tell(why) != 1 {
		t.Error("a new pod does not wait")
	}
	if tell("") != 0 {
		t.Error("it still waits once the network is there")
	}
}
