package problems

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

const (
	claimVolume = "pvc-01000000-0000-0000-0000-000000000000"
	dataImage   = claimVolume + "-at-0a1b2c3d"
	dataHealth  = "persistentvolumeclaims/shop/data/health"
	primaryOnN2 = `VolumeOnUnreachableNode: the primary of persistentvolumeclaim "data" is n2, which is unreachable; the pod follows`
)

// volume shows shop/data with its primary on n2 and a copy on n1.
func (c *cluster) volume(health core.VolumeHealth, why string, primary, second state.ReplicaState) *core.ReplicatedVolume {
	c.View.Replicated = []core.ReplicatedVolume{{
		Claim: state.MakeKey(state.Claims, "shop", "data"), Name: dataImage, Policy: valid.ReplicaPolicyOf(nil), Health: health, Why: why,
		Images: []core.VolumeImage{{ImageCopy: state.ImageCopy{Node: "n2", State: primary}}, {ImageCopy: state.ImageCopy{Node: "n1", State: second}}},
	}}
	return &c.View.Replicated[0]
}

func TestTooFewCopies(t *testing.T) {
	c := newCluster(t)
	c.node(3).Status.Disks.Reason = "it has no FUSE"
	c.has()
	c.volume(core.VolumeDegraded, "the copy on n1 is catching up", state.ReplicaPrimary, state.ReplicaInconsistent)
	c.has()
	c.Now = c.due
	c.has("warning " + dataHealth + " <> Volume shop/data has too few copies | The copy on n1 is catching up. ... holon why pvc/data -n shop")
	v := c.volume(core.VolumeDegraded, "no further node", state.ReplicaPrimary, "")
	v.Images = v.Images[:1]
	c.has("Add a node that can have a copy ... holon.dev/copies")
	c.volume(core.VolumeHealthy, "", state.ReplicaPrimary, state.ReplicaCurrent)
	c.has()

	c.volume(core.VolumeDegraded, "input/output error", state.ReplicaPrimary, state.ReplicaFailed)
	c.has("warning " + dataHealth + " <> The copy of volume shop/data on n1 has failed ... holon volume rm n1/" + dataImage)
	c.volume(core.VolumeDegraded, "", state.ReplicaPrimary, state.ReplicaAway).Images[1].Node = "n3"
	c.kill(3)
	c.has("warning node/n3/down", "warning "+dataHealth+" <node/n3/down>")
	c.node(3).Status.Conditions = []state.Condition{{Type: "Ready", Reason: core.NodeShutdown}}
	c.Now = c.Now.Add(copyPatience)
	c.has()
}

func TestTheFirstToAskHearsOfAVolumeThatHasLongBeenDegraded(t *testing.T) {
	c := newCluster(t)
	c.volume(core.VolumeDegraded, "", state.ReplicaPrimary, state.ReplicaAway)
	c.Healths.Note(noon.Add(-time.Hour), c.View)
	if list := c.find(); len(list) != 1 || !list[0].Since.Equal(noon.Add(-time.Hour)) {
		t.Errorf("the problems are %+v", list)
	}
}

func TestAFailoverIsNoProblemUnlessItLasts(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum.InReach = true
	c.kill(2)
	c.volume(core.VolumeWaiting, "a copy takes over", state.ReplicaAway, state.ReplicaCurrent)
	c.workload(state.StatefulSets, "db", nil, run{node: "n2", lost: true, status: serving(), pending: primaryOnN2})
	c.workload(state.Deployments, "new", nil, run{pending: primaryOnN2})
	c.has("warning node/n2/down")
	c.Now = c.Now.Add(mountPatience)
	c.has("critical node/n2/down", "critical deployments/shop/new <node/n2/down>", "critical "+dataHealth+" <node/n2/down> Volume shop/data is waiting",
		"critical statefulsets/shop/db <node/n2/down> ... It waits for the volume of claim data.")
}

func TestAPromotionComesWithItsCommand(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum.InReach = true
	c.kill(2)
	c.workload(state.StatefulSets, "db", nil, run{node: "n2", lost: true, status: serving(), pending: primaryOnN2})
	v := c.volume(core.VolumeNeedsPromotion, "", state.ReplicaAway, state.ReplicaBehind)
	v.Images = append(v.Images, core.VolumeImage{ImageCopy: state.ImageCopy{Node: "n3", State: state.ReplicaBehind}, Written: 1})
	promotes := func(want string) {
		t.Helper()
		c.has("critical "+dataHealth+" <> Volume shop/data needs a promotion", "critical statefulsets/shop/db <"+dataHealth+">", "warning node/n2/down")
		if got := c.find()[0].Command; got != "holon volume promote shop/data "+want {
			t.Errorf("the command is %q, want one for %s", got, want)
		}
	}
	promotes("n3 --force")
	v.Images[1].TakesOver = true
	promotes("n1")
	c.View.Quorum.InReach = false
	promotes("n1 --force")

	c.volume(core.VolumeWaiting, "", state.ReplicaAway, state.ReplicaInconsistent)
	c.has("critical node/n2/down", dataHealth+" <node/n2/down> ... restore a backup", "db <node/n2/down>")
}

func TestAPodMayWaitForItsMount(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum.InReach = true
	c.volume(core.VolumeWaiting, "mkfs.ext4 has failed", state.ReplicaPrimary, state.ReplicaAway)
	c.workload(state.Deployments, "db", nil, run{node: "n2", status: waits(state.AwaitsMount, `persistentvolumeclaim "data" is not mounted: soon`)})
	c.has()
	c.Now = c.due
	c.has("critical deployments/shop/db <"+dataHealth+">", "critical "+dataHealth+" <> ... mkfs.ext4 has failed")
	c.View.Replicated = nil
	c.has()
	c.Now = c.due
	c.has("critical deployments/shop/db <> ... is not mounted: soon")
}

func TestAMissingImageIsNoReasonToAbandonItsCopies(t *testing.T) {
	c := newCluster(t)
	v := c.volume(core.VolumeWaiting, "its image on n2 is missing; a copy takes over", state.ReplicaAway, state.ReplicaCurrent)
	c.View.Lacked = []core.Lacked{{Claim: v.Claim, Node: "n2"}}
	c.has()
	v.Images = v.Images[:1]
	c.has("critical node/n2/data")
}

func TestWhatIsWrongWithTheImagesOfAHealthyVolume(t *testing.T) {
	c := newCluster(t)
	v := c.volume(core.VolumeHealthy, "", state.ReplicaPrimary, state.ReplicaCurrent)
	v.Images[1].Differs = []int64{3 << 20}
	c.has("critical persistentvolumeclaims/shop/data/differs/n1 ... byte 3145728 ... holon volume move shop/data n1 ... holon volume rm n1/" + dataImage)
	v.Images[1].Differs = nil
	c.node(2).Status.Disks.Images = []state.Image{{Volume: dataImage, Usable: true, Term: 1, Mounted: true, Problem: "no space left"}}
	c.node(3).Status.Disks.Images = []state.Image{
		{Volume: claimVolume + "-at-ffffffff", Usable: true, Term: 4},
		{Volume: claimVolume + "-2-at-ffffffff", Usable: true},                                  // an import fills it
		{Volume: "pvc-02000000-0000-0000-0000-000000000000-at-ffffffff", Usable: true, Term: 4}, // its claim was deleted
	}
	c.has("warning ... has left an image behind on n3 ... --from n3/"+claimVolume+"-at-ffffffff", "warning ... has not grown to its new size | No space left.")
}

func TestACopyThatCouldTakeOverNeedsTheVoters(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum.Voters = []core.VoterView{{Name: "n1", InReach: true}, {Name: "n2"}, {Name: "n3"}}
	c.volume(core.VolumeHealthy, "", state.ReplicaPrimary, state.ReplicaCurrent).Images[1].TakesOver = true
	c.has()
	c.Now = c.due
	c.has("critical cluster/voters ... No replicated volume fails over")
}
