package replicated

import (
	"fmt"
	"testing"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/node/disk"
)

func TestAVolumeGrowsOnlyAsFarAsItsCopiesCan(t *testing.T) {
	const gibi = 1 << 30
	x := newReleased(t)
	k := x.primary(1, x.origin)
	var report disk.Report
	theirs := state.Disks{Able: true, Free: 3 * gibi}
	ask := func(name string, size int) {
		x.Apply(parttest.Key(state.Claims, name), fmt.Sprintf("spec: {storageClassName: replicated, resources: {requests: {storage: %dGi}}}", size))
	}
	for _, name := range []string{"a", "b"} {
		ask(name, 1)
		claim := x.st.Locate(parttest.Key(state.Claims, name)).Claim
		volume := state.FoundedBy(claim.NextVolume(), "p0")
		for path, value := range map[string]any{
			state.ClaimBinding: state.Binding{Node: "n0", Volume: volume}, state.CustodyPath(volume): state.Custody{Primary: "n0", Copies: []string{"n1"}},
		} {
			if err := x.Env.SetRanked(claim.Key, claim.UID, path, 0, state.EncodeRegister(value)); err != nil {
				t.Fatal(err)
			}
		}
		report.Volumes = append(report.Volumes, disk.State{Volume: volume, Label: disk.Label{ID: name, Size: gibi}})
		theirs.Images = append(theirs.Images, state.Image{Volume: volume, Usable: true, Size: gibi})
	}
	x.Say("n1", state.NodeStatus{Disks: theirs})
	k.Reported(report)
	for _, c := range []struct {
		a, b int
		want string
	}{
		{1, 1, "1 1"},
		{32, 3, "1! 3"}, // a slip holds up no other
		{3, 3, "3 1!"},  // each alone would fit
		{2, 3, "2 3"},
	} {
		ask("a", c.a)
		ask("b", c.b)
		for range 2 { // the first publishes the sizes
			k.Step()
			k.lookAgain()
		}
		var got []any
		for _, s := range report.Volumes {
			v, claim := k.volumes[s.Volume], x.st.ClaimOf(s.Volume)
			got = append(got, fmt.Sprint(v.order.Size/gibi)+map[bool]string{true: "!"}[v.cramped != ""])
			if claim.ImageSize() != gibi {
				t.Errorf("%+v: a new copy of %s would get %d bytes", c, claim.Name, claim.ImageSize())
			}
		}
		if fmt.Sprintf("%s %s", got...) != c.want {
			t.Errorf("%+v: ordered %v", c, got)
		}
	}
}
