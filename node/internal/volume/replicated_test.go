package volume

import (
	"testing"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
)

const image = "pvc-5b1c2a9e-1f0a-4d5e-9c43-0a1b2c3d4e5f-at-01020304"

// viewOf has one volume, whose primary n1 is away. The images are those of n1, n2 and so on.
func viewOf(images ...state.Image) *core.View {
	view := &core.View{Replicated: []core.ReplicatedVolume{{Claim: state.MakeKey(state.Claims, "shop", "data"), Name: image}}}
	for i, own := range images {
		own.Volume = image
		m := core.MemberView{Name: "n" + string(rune('1'+i)), State: "alive", Status: &state.NodeStatus{Disks: state.Disks{Images: []state.Image{own}}}}
		view.Members = append(view.Members, m)
		view.Replicated[0].Images = append(view.Replicated[0].Images, core.VolumeImage{ImageCopy: state.ImageCopy{Node: m.Name}})
	}
	view.Members[0].State = "unreachable"
	return view
}

func TestTheBestCopyIsTheNewestInReach(t *testing.T) {
	primary := state.Image{Term: 9, Usable: true, Primary: true}
	for _, c := range []struct {
		n2, n3 state.Image
		want   string
	}{
		{state.Image{Term: 3, Position: 5, Usable: true}, state.Image{Term: 3, Position: 7, Usable: true}, "n3"},
		{state.Image{Term: 4, Position: 1, Usable: true}, state.Image{Term: 3, Position: 7, Usable: true}, "n2"},
		{state.Image{Term: 4}, state.Image{Term: 3, Usable: true}, "n3"},
		{state.Image{Term: 4}, state.Image{Term: 4}, ""},
	} {
		view := viewOf(primary, c.n2, c.n3)
		if got := bestCopy(view, &view.Replicated[0]); got != c.want {
			t.Errorf("of %+v and %+v: %q, want %q", c.n2, c.n3, got, c.want)
		}
	}
}

func TestCopiesOnSilentNodesAreListed(t *testing.T) {
	list := holonv1.VolumeList{Items: []holonv1.VolumeInfo{{Node: "n2", Volume: image, State: core.VolumeCopy}}}
	addReplicated(&list, viewOf(state.Image{}, state.Image{Usable: true}, state.Image{}))
	if len(list.Items) != 2 || list.Items[0].Incomplete || list.Items[1].Node != "n3" || !list.Items[1].Incomplete || list.ReplicatedOf("shop/data") == nil {
		t.Errorf("%+v", list)
	}
}

func TestAReplacedPrimaryIsNotTakenForTheDataOfADeletedClaim(t *testing.T) {
	view, list := viewOf(state.Image{Term: 1, Usable: true}, state.Image{Term: 2, Usable: true}), holonv1.VolumeList{}
	view.Replicated = nil
	for _, node := range []string{"n1", "n2"} {
		list.Items = append(list.Items, holonv1.VolumeInfo{Node: node, Volume: image, Deleted: &holonv1.DeletedVolume{WasBound: true}})
	}
	if addReplicated(&list, view); list.Items[0].Deleted.WasBound || !list.Items[1].Deleted.WasBound {
		t.Errorf("had the data: n1 %v, n2 %v", list.Items[0].Deleted.WasBound, list.Items[1].Deleted.WasBound)
	}
}
