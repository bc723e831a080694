package compose

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/convert"
	"holon/node/api/holonv1"
)

func TestWhatTheMembersCannotDo(t *testing.T) {
	policy := convert.Live{&unstructured.Unstructured{Object: map[string]any{"kind": "NetworkPolicy"}}}
	able, old := holonv1.MemberInfo{Level: tuningLevel}, holonv1.MemberInfo{Level: populateLevel}
	unable := holonv1.MemberInfo{Level: tuningLevel, NoPolicies: "no module"}
	for name, tc := range map[string]struct {
		asked, other holonv1.MemberInfo
		live         convert.Live
		want         string
	}{
		"all is well":              {able, able, nil, "[] "},
		"one has not been heard":   {able, holonv1.MemberInfo{}, nil, "[] "},
		"one is old":               {able, old, nil, "[n2] "},
		"one cannot enforce":       {able, unable, nil, "[] n2 cannot enforce NetworkPolicies: no module"},
		"and has joined later":     {able, unable, policy, "[] "},
		"the project's node can't": {unable, able, policy, "[] n1 cannot enforce NetworkPolicies: no module"},
		"an old one is asked":      {old, able, nil, "[n1] update holon on n1, which cannot tell whether all nodes enforce NetworkPolicies"},
		"of an isolated project":   {old, able, policy, "[n1] "},
	} {
		s := sight{Options: convert.Options{Node: convert.Node{Name: "n1"}, Cluster: convert.Cluster{Live: tc.live}}}
		tc.asked.Name, tc.other.Name = "n1", "n2"
		s.readAbilities(&holonv1.ClusterStatus{Node: "n1", Members: []holonv1.MemberInfo{tc.asked, tc.other}})
		if got := fmt.Sprint(s.Cluster.Outdated, " ", s.Cluster.NoPolicies); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestWherePodsHaveTheirAddresses(t *testing.T) {
	var s sight
	s.Cluster.Nodes = []corev1.Node{{Spec: corev1.NodeSpec{PodCIDR: "10.244.1.0/24"}}, {}}
	for _, address := range []string{"", "10.245.0.2", "10.88.3.2", "10.120.7.2", "192.0.2.1"} {
		s.Cluster.Pods = append(s.Cluster.Pods, corev1.Pod{Status: corev1.PodStatus{PodIP: address, HostIP: "192.0.2.1"}})
	}
	s.readAbilities(&holonv1.ClusterStatus{PodRange: "10.244.0.0/14"})
	if got := fmt.Sprint(s.Cluster.PodRanges); got != "[10.120.7.0/24 10.244.0.0/14 10.88.0.0/16]" {
		t.Errorf("got %s", got)
	}
}
