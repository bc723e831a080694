package testnet

import (
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// claimed is the claim m0 or m1 as a node knows it, for a volume that somebody writes.
func claimed(n *Node, name string) *state.Claim {
	claim, _ := n.claim(state.MakeKey(state.Claims, "default", name))
	return claim
}

// TestOneVolumeForTwoClaims: both sides of a split bind one volume, and start with it. When they
// meet, one claim keeps it and runs on; the pod of the other one stops, an Event says why, and it
// starts with another volume once somebody has given up what it had.
func TestOneVolumeForTwoClaims(t *testing.T) {
	s := newStage(t, 5)
	disk := state.MakeKey(state.Volumes, "", "disk")
	s.written.put(s.node(1), disk, 1, "")
	s.Run(time.Second)
	s.split([]int{1, 2}, []int{3, 4, 5})
	s.Run(5 * time.Second)
	for side, name := range map[int]string{1: "m0", 3: "m1"} {
		n := s.node(side)
		s.put(n, state.MakeKey(state.Claims, "default", name), map[string]any{"spec": map[string]any{
			"accessModes": []any{"ReadWriteOnce"}, "storageClassName": manual, "resources": map[string]any{"requests": map[string]any{"storage": "1Gi"}},
		}})
		s.put(n, state.MakeKey(state.Pods, "default", name), map[string]any{"spec": claiming(name)})
	}
	s.within(10*time.Second, "two pods with one volume", func() bool {
		a, b := claimed(s.node(1), "m0"), claimed(s.node(3), "m1")
		return a != nil && b != nil && a.Volume == "disk" && b.Volume == "disk" && s.pods() == 2
	})
	s.net.heal()
	s.within(10*time.Second, "one pod", func() bool { return s.pods() == 1 })
	s.always(10*time.Second, "one pod", func() bool { return s.pods() == 1 })
	if s.said(state.FailedBinding) == 0 {
		t.Error("nobody says why the other claim has lost its volume")
	}
	s.written.judge()

	keeps, lost := "m0", "m1"
	if claimed(s.node(1), keeps).Born.Compare(claimed(s.node(1), lost).Born) > 0 {
		keeps, lost = lost, keeps
	}
	s.written.put(s.node(2), state.MakeKey(state.Volumes, "", "spare"), 1, "")
	s.ask(s.node(2), core.AbandonVolume{Claim: state.MakeKey(state.Claims, "default", lost)})
	s.within(10*time.Second, "two pods with a volume each", func() bool {
		return s.pods() == 2 && claimed(s.node(4), keeps).Volume == "disk" && claimed(s.node(4), lost).Volume == "spare"
	})
}

// TestAVolumeStaysWithItsNode: what a claim has left behind is where the next one starts that gets
// the volume.
func TestAVolumeStaysWithItsNode(t *testing.T) {
	s := newStage(t, 5)
	disk, claim, pod := state.MakeKey(state.Volumes, "", "disk"), state.MakeKey(state.Claims, "default", "m0"), state.MakeKey(state.Pods, "default", "m0")
	s.written.put(s.node(1), disk, 2, "")
	var home string
	for round := range 4 {
		s.volumes.putClaim(s.node(1), claim)
		s.node(2+round).put(pod, map[string]any{"spec": claiming("m0")})
		s.within(10*time.Second, "its pod", func() bool { return s.pods() == 1 && claimed(s.node(1), "m0").Node != "" })
		if at := claimed(s.node(1), "m0").Node; home != "" && at != home {
			t.Errorf("the data is on %s, and the next pod on %s", home, at)
		} else {
			home = at
		}
		s.Run(time.Second)
		s.node(1).remove(pod)
		s.node(1).remove(claim)
		s.within(10*time.Second, "no pod", func() bool { return s.pods() == 0 })
		s.written.free(s.node(1), disk)
		s.Run(time.Second)
	}
}

// TestNoVolumesForOldMembers: who would start the pods of such a volume without it keeps others from
// creating one.
func TestNoVolumesForOldMembers(t *testing.T) {
	s := newStage(t, 3)
	s.downgrade(3, state.VolumesLevel-1)
	values, err := state.Builtin().Look(state.Volumes).Flatten(map[string]any{"spec": map[string]any{"hostPath": map[string]any{"path": "/mnt"}}})
	if err != nil {
		t.Fatal(err)
	}
	var refused error
	s.node(1).ask(core.Mutate{Key: state.MakeKey(state.Volumes, "", "disk"), New: values, Create: true, NewUID: state.DerivedUID("disk")}, func(ack core.Ack) { refused = ack.Err })
	s.within(time.Second, "a refusal that names n3", func() bool { return refused != nil && strings.Contains(refused.Error(), "on n3, which") })
}
