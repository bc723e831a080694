package state

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt"
	"holon/crdt/state/valid"
)

func TestAConvertedClaimShowsItsReplicatedVolume(t *testing.T) {
	key, uid := MakeKey(Claims, "shop", "data"), crdt.UID{1}
	volume := FoundedBy(volumePrefix+uid.String()+"-2", "p1")
	decode := func(custody Custody) *Claim {
		write := crdt.Write{Dot: crdt.Dot{Replica: crdt.ReplicaID{1}, Counter: 1}, Stamp: crdt.Stamp{Time: 1, Replica: crdt.ReplicaID{1}}}
		rec, err := (*crdt.Record)(nil).Set(uid, write, map[string][]byte{
			"/spec/storageClassName": EncodeRegister("local"), "/spec/resources/requests/storage": EncodeRegister("1Mi"),
			ClaimBinding: EncodeRegister(Binding{Node: "n1", Volume: volume}), CustodyPath(volume): EncodeRegister(custody), ClaimClass: EncodeRegister("replicated"),
		})
		if err != nil {
			t.Fatal(err)
		}
		c, err := DecodeClaim(key, rec)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	c := decode(Custody{Term: 2, Primary: "n2", Copies: []string{"n3"}})
	claim, pv := c.Face(false, nil, ""), VolumeFace(c)
	want := func(face map[string]any, text string, path ...string) {
		t.Helper()
		if got, _, _ := unstructured.NestedString(face, path...); got != text {
			t.Errorf("%v is %q, want %q", path, got, text)
		}
	}
	want(c.Object, "replicated", "spec", "storageClassName") // backups and the trash remember this
	want(claim, "local", "metadata", "annotations", valid.ConvertedFrom)
	want(claim, "n2", "metadata", "annotations", "volume.kubernetes.io/selected-node")
	want(claim, valid.ReplicatedProvisioner, "metadata", "annotations", "volume.kubernetes.io/storage-provisioner")
	want(claim, "16Mi", "status", "capacity", "storage")
	want(decode(Custody{Primary: "n1", Size: 64 << 20}).Face(false, nil, ""), "64Mi", "status", "capacity", "storage")
	want(decode(Custody{Primary: "n1", Size: 64 << 20, Fitted: 32 << 20}).Face(false, nil, ""), "32Mi", "status", "capacity", "storage")
	want(pv, "replicated", "spec", "storageClassName")
	want(pv, "16Mi", "spec", "capacity", "storage")
	want(pv, VolumeFace(decode(Custody{Term: 1, Primary: "n1"}))["metadata"].(map[string]any)["uid"].(string), "metadata", "uid")
	const nodes = `{"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"kubernetes.io/hostname","operator":"In","values":["n2","n3"]}]}]}}`
	if got := string(EncodeRegister(object(pv, "spec")["nodeAffinity"])); got != nodes {
		t.Errorf("the nodes: %s", got)
	}
}
