package storage

import (
	"fmt"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
)

func TestANamespaceLeavesSomeOfANodesImagesToOthers(t *testing.T) {
	n, st := newStorage(t)
	const spec = "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
	var disks state.Disks
	for i := range imagesShare {
		key := state.MakeKey(state.Claims, "default", fmt.Sprint("c", i))
		n.Apply(key, spec)
		disks.Images = append(disks.Images, state.Image{Volume: st.Locate(key).Claim.NextVolume()})
	}
	n.Say("n1", state.NodeStatus{Disks: disks})
	other := state.MakeKey(state.Claims, "other", "data")
	n.Apply(other, spec)
	if why := st.OverShare("n1", st.Locate(data).Claim); why != "" {
		t.Errorf("before the default is adopted: %s", why)
	}
	n.Apply(state.MakeKey(state.Namespaces, "", defaults.ClusterRecord), "metadata: {annotations: {"+defaults.StrictQuotas.Annotation()+": adopted}}")
	if why := st.OverShare("n1", st.Locate(data).Claim); !strings.Contains(why, "48 replicated volumes of this namespace") {
		t.Errorf("another image of the namespace: %q", why)
	}
	if why := st.OverShare("n1", st.Locate(other).Claim) + st.OverShare("n2", st.Locate(data).Claim); why != "" {
		t.Errorf("another namespace, or another node: %s", why)
	}
}
