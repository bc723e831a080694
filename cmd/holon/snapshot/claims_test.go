package snapshot

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/putback"
	"holon/node/api/holonv1"
)

func TestARestoredClaimGetsOnlyItsOwnData(t *testing.T) {
	waiting := func(name string, wasBound bool, uids ...string) holonv1.VolumeInfo {
		return holonv1.VolumeInfo{Namespace: "shop", Claim: "db", Volume: name, Deleted: &holonv1.DeletedVolume{WasBound: wasBound, ClaimUIDs: uids}}
	}
	own, strangers, leftover := waiting("own", true, "saved", "undeleted"), waiting("stranger's", true, "later"), waiting("leftover", false, "saved")
	for name, c := range map[string]struct {
		volumes       []holonv1.VolumeInfo
		exists        bool
		blind         string
		gets, warning string
	}{
		"among others":    {volumes: []holonv1.VolumeInfo{strangers, leftover, own}, gets: "own"},
		"only others":     {volumes: []holonv1.VolumeInfo{strangers, leftover}, warning: "no node has kept its data"},
		"two of its own":  {volumes: []holonv1.VolumeInfo{own, own}, warning: "choose one"},
		"a silent node":   {blind: "n2 is silent", warning: "starts empty, because n2 is silent"},
		"made anew":       {volumes: []holonv1.VolumeInfo{own}, exists: true, warning: "keeps what it has"},
		"made anew, idle": {exists: true},
	} {
		claim := &change{Change: &putback.Change{Item: client.Item{Object: &unstructured.Unstructured{}}}}
		claim.Object.SetNamespace("shop")
		claim.Object.SetName("db")
		if c.exists {
			claim.Current = claim.Object
		}
		d := claimData{uids: map[string]string{"shop/db": "saved"}, list: holonv1.VolumeList{Items: c.volumes}, blind: c.blind}
		warning, gets := d.assignOne(claim), ""
		if claim.volume != nil {
			gets = claim.volume.Volume
		}
		if gets != c.gets || !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%s: gets %q and warns %q, want %q and %q", name, gets, warning, c.gets, c.warning)
		}
	}
}
