package daemon

import (
	"slices"
	"testing"

	"holon/node/api/access"
	"holon/node/api/holonv1"
)

func TestTheKubeconfigFollowsTheMembers(t *testing.T) {
	at := func(name, url string) access.Endpoint { return access.Endpoint{Name: name, URL: url} }
	owner := access.Credential{User: "admin", CA: []byte("ours")}
	file, err := access.Kubeconfig(owner, []access.Endpoint{at("own", "old"), at("moved", "old"), at("silent", "old"), at("gone", "old"),
		at("moved.advertised", "old"), at("silent.advertised", "old")}, "own")
	if err != nil {
		t.Fatal(err)
	}
	got := contexts(at("own", "new"), &holonv1.ClusterStatus{FloatingServer: "float", Members: []holonv1.MemberInfo{
		{Name: "gone", State: "left"}, {Name: "moved", Server: "new"}, {Name: "moved", Server: "twin"}, {Name: "own", Server: "stale"},
		{Name: "silent", State: "unreachable"}, {Name: "unknown", State: "unreachable"},
	}}, access.EndpointsIn(file, owner.CA))
	if want := []access.Endpoint{at("own", "new"), at("moved", "new"), at("silent", "old"), at("silent.advertised", "old"),
		at(access.AnyNode, "float")}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if found := access.EndpointsIn(file, []byte("theirs")); found != nil {
		t.Errorf("it takes %v from the kubeconfig of another cluster", found)
	}
}
