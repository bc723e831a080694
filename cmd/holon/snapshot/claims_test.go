package snapshot

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/node/api"
)

func TestARestoredClaimGetsOnlyItsOwnData(t *testing.T) {
	waiting := func(name string, wasBound bool, uids ...string) api.VolumeInfo {
		return api.VolumeInfo{Namespace: "shop", Claim: "db", Volume: name, Deleted: &api.DeletedVolume{WasBound: wasBound, ClaimUIDs: uids}}
	}
	own, strangers, leftover := waiting("own", true, "saved", "undeleted"), waiting("stranger's", true, "later"), waiting("leftover", false, "saved")
	for name, c := range map[string]struct {
		volumes       []api.VolumeInfo
		exists        bool
		blind         string
		gets, warning string
	}{
		"among others":    {volumes: []api.VolumeInfo{strangers, leftover, own}, gets: "own"},
		"only others":     {volumes: []api.VolumeInfo{strangers, leftover}, warning: "no node has kept its data"},
		"two of its own":  {volumes: []api.VolumeInfo{own, own}, warning: "choose one"},
		"a silent node":   {blind: "n2 is silent", warning: "starts empty, because n2 is silent"},
		"made anew":       {volumes: []api.VolumeInfo{own}, exists: true, warning: "keeps what it has"},
		"made anew, idle": {exists: true},
	} {
		claim := &change{Item: client.Item{Object: &unstructured.Unstructured{}}}
		claim.Object.SetNamespace("shop")
		claim.Object.SetName("db")
		if c.exists {
			claim.current = claim.Object
		}
		d := claimData{uids: map[string]string{"shop/db": "saved"}, list: api.VolumeList{Items: c.volumes}, blind: c.blind}
		warning, gets := d.assignOne(claim), ""
		if claim.volume != nil {
			gets = claim.volume.Volume
		}
		if gets != c.gets || !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%s: gets %q and warns %q, want %q and %q", name, gets, warning, c.gets, c.warning)
		}
	}
}
