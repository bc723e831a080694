package nodes

import (
	"fmt"
	"strings"
	"testing"

	"holon/node/api/holonv1"
)

func TestPlanRotation(t *testing.T) {
	status := &holonv1.ClusterStatus{Peer: "p1"}
	var plan holonv1.RotationPlan
	for i, fate := range []holonv1.RotationFate{holonv1.GetsKeys, holonv1.GetsKeys, holonv1.IsShutOut, holonv1.TooOld} {
		name, peer := fmt.Sprint("n", i+1), fmt.Sprint("p", i+1)
		status.Members = append(status.Members, holonv1.MemberInfo{Name: name, Peer: peer, State: "alive"})
		plan.Members = append(plan.Members, holonv1.RotationMember{Name: name, Peer: peer, Fate: fate})
	}
	for names, want := range map[string]string{
		"n4": "keep 2, shut out [n3]", "n2 p4": "keep 1, shut out [n3]", "n3 n4": "keep 2, shut out []",
		"n2": "holon on n4 cannot change keys", "n1": "you are connected to", "n9": "not a known member",
	} {
		r, err := planRotation(status, plan, strings.Fields(names))
		got := fmt.Sprintf("keep %d, shut out %v", len(r.keep), r.shutOut)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", names, got, want)
		}
	}
}

func TestARotationEndsWhenAllAgree(t *testing.T) {
	for want, m := range map[string]holonv1.RotationMember{
		"<nil>": {Barred: true}, "has not restarted": {Self: true, Key: "old"}, "does not answer": {}, "other keys": {Key: "a rival's"},
	} {
		plan := holonv1.RotationPlan{Key: "new", Members: []holonv1.RotationMember{{Key: "new"}, m}}
		if err := unfinished(plan, "old"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: %v, want %s", m, err, want)
		}
	}
}
