package explain

import (
	"fmt"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

func TestWhyShowsOnlyTheVolumesThatWereAskedAbout(t *testing.T) {
	type fields = map[string]any
	claim := func(name, phase string) cache.Object {
		return cache.Object{Key: cache.Key{Resource: state.Claims, Namespace: "shop", Name: name}, Source: cache.Decoded{
			"metadata": fields{"annotations": fields{"volume.kubernetes.io/selected-node": "n1"}}, "status": fields{"phase": phase},
		}}
	}
	db := state.MakeKey(state.Deployments, "shop", "db")
	pod := cache.Object{Key: cache.Key{Resource: state.Pods, Namespace: "shop", Name: "db-0"}, Source: object.Pod{
		Decoded: fields{"spec": fields{"volumes": []any{fields{"name": "v", "persistentVolumeClaim": fields{"claimName": "data"}}}}}, Ref: &core.PodRef{Workload: db},
	}}
	c := cache.New(1, 0, nil)
	if err := c.Apply([]cache.Object{claim("data", "Bound"), claim("logs", "Bound"), claim("new", "Pending"), pod}, nil); err != nil {
		t.Fatal(err)
	}
	v := &core.View{Members: []core.MemberView{
		{Name: "n2", Status: &state.NodeStatus{Disks: state.Disks{Reason: "it has no FUSE"}}},
		{Name: "n3", Status: &state.NodeStatus{Witness: true, Disks: state.Disks{Reason: "it is a witness"}}},
	}}
	for _, key := range [][2]string{{"other", "logs"}, {"shop", "data"}, {"shop", "spare"}} {
		v.Replicated = append(v.Replicated, core.ReplicatedVolume{Claim: state.MakeKey(state.Claims, key[0], key[1]), Health: core.VolumeDegraded})
	}
	x := &Explainer{cfg: Config{Cache: c, View: func() *core.View { return v }}}
	for name, want := range map[string]string{
		"data": "1 [n2 cannot have replicated volumes: it has no FUSE]", "logs": "0 [its data is a directory on n1", "new": "0 [it has no data yet",
	} {
		why, err := x.Why(t.Context(), claim(name, "").Key)
		if got := fmt.Sprint(len(why.Volumes), " ", why.Reasons); err != nil || !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, %v; want %q", name, got, err, want)
		}
	}
	if got := x.volumesOf(object.APIKey(db)); len(got) != 1 || got[0].Claim != "data" || got[0].Health != "Degraded" {
		t.Errorf("the workload has %+v", got)
	}
}
