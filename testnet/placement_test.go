package testnet

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// newShop is a vault whose database may run only on some nodes.
func newShop(t *testing.T, nodes int, policy map[string]any, in ...int) vault {
	t.Helper()
	v := vault{newStageOf(t, Config{Nodes: nodes, Votes: true, Disks: true})}
	v.openShop(policy, in...)
	return v
}

func (v vault) openShop(policy map[string]any, in ...int) {
	v.t.Helper()
	for _, i := range in {
		v.node(1).setZone(v.node(i).name, shopZone)
	}
	v.Run(time.Second)
	v.replicated.tie = inShop
	v.fill(policy)
}

// holders names the nodes with images of a volume, the primary first.
func holders(v core.ReplicatedVolume) (nodes []string) {
	for _, i := range v.Images {
		nodes = append(nodes, i.Node)
	}
	return nodes
}

func (v vault) settlesOn(d time.Duration, nodes ...*Node) {
	v.t.Helper()
	var names []string
	for _, n := range nodes {
		names = append(names, n.name)
	}
	v.within(d, "all images are on "+strings.Join(names, ", "), func() bool {
		return !slices.ContainsFunc(nodes[0].core.View().Replicated, func(r core.ReplicatedVolume) bool {
			return r.Health != core.VolumeHealthy || !slices.Equal(holders(r), names)
		})
	})
}

func (v vault) fateWithout(n, lost *Node) (fate string) {
	n.ask(core.WhatIf{Lose: []string{lost.name}}, func(ack core.Ack) { f := ack.Fates.Volumes[0]; fate = f.State + " " + f.To + ": " + f.Why })
	v.Run(100 * time.Millisecond)
	return fate
}

func TestAVolumeWaitsForTheOnlyNodeThatCanRunItsPod(t *testing.T) {
	for _, failover := range []string{"safe", "lossy"} {
		t.Run(failover, func(t *testing.T) {
			v := newShop(t, 3, map[string]any{valid.FailoverAnnotation: failover}, 3)
			primary, spare, _ := v.cast()
			if fate := v.fateWithout(spare, primary); !strings.HasPrefix(fate, "stays") || !strings.Contains(fate, "selector") {
				t.Errorf("what-if says %s", fate)
			}
			v.crash(primary, true)
			v.Run(time.Minute)
			v.stands(time.Second, spare, core.VolumeWaiting, "no other node can run its pods")
			primary.start()
			if v.commits(15*time.Second, primary); v.Counts.Failovers+v.Counts.VolumesForked > 0 {
				t.Error("a copy has taken over")
			}
		})
	}
}

// With a local volume, the shop would not notice that its uplink is down.
func TestAPodThatIsTiedToItsNodeGoesOnThroughASplit(t *testing.T) {
	v := newShop(t, 3, nil, 3)
	starts := v.Counts.ClaimStarts
	v.net.isolate(v.node(3))
	v.Run(time.Minute)
	if v.commits(2*time.Second, v.node(3)); v.Counts.ClaimStarts != starts {
		t.Error("the pod was started again")
	}
}

// Each of these keeps the database off the node of its copy after that was placed. The third node has no image.
var hindrances = map[string]func(v vault, n *Node){
	"a label":  func(v vault, n *Node) { v.node(1).setZone(n.name, "elsewhere") },
	"a taint":  func(v vault, n *Node) { v.node(1).taint(n.name, "sim:NoSchedule") },
	"a cordon": func(v vault, n *Node) { v.node(1).cordon(n.name, true) },
	"no room":  func(v vault, n *Node) { v.node(1).crowd(n.name) },
}

func TestACopyLeavesANodeWhereThePodCannotRun(t *testing.T) {
	for name, hinder := range hindrances {
		t.Run(name, func(t *testing.T) {
			v := newShop(t, 3, nil, 1, 2, 3)
			primary, spare, other := v.cast()
			hinder(v, spare)
			v.settlesOn(90*time.Second, primary, other)
		})
	}
}

func TestCopiesStayWhileAVolumeHasNoPod(t *testing.T) {
	v := newShop(t, 3, nil, 2, 3)
	before := holders(v.volume(v.node(1)))
	v.node(1).remove(database)
	v.always(time.Minute, "no copy goes to the other zone", func() bool { return slices.Equal(holders(v.volume(v.node(1))), before) })
}

func TestACopyTakesOverOnlyToMoveTheVolumeOn(t *testing.T) {
	v := newShop(t, 3, nil, 1, 2, 3)
	primary, spare, other := v.cast()
	hindrances["a cordon"](v, spare)
	v.Run(time.Second)
	if fate := v.fateWithout(spare, primary); !strings.HasPrefix(fate, "fails over "+other.name) {
		t.Errorf("what-if says %s", fate)
	}
	v.crash(primary, true)
	v.commits(40*time.Second, other)
}

func TestATakeoverWaitsUntilSomeNodeHasRoom(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, other := v.cast()
	spare.cordon(spare.name, true)
	spare.cordon(other.name, true)
	v.Run(time.Second)
	v.crash(primary, true)
	v.always(2*time.Minute, "no copy takes over", func() bool { return v.Counts.Failovers == 0 })
	spare.cordon(spare.name, false)
	v.commits(10*time.Second, spare)
}

func TestTheCopyThatCanRunThePodIsFirstInLine(t *testing.T) {
	v := newVault(t, 3, map[string]any{valid.CopiesAnnotation: "3"})
	nodes := holders(v.volume(v.node(1)))
	v.node(1).crowd(nodes[1])
	v.Run(2 * time.Second)
	v.crash(v.named(nodes[0]), true)
	if v.commits(valid.DefaultFailoverDelay+3*time.Second, v.named(nodes[2])); v.Counts.HandedOver > 0 {
		t.Error("the volume has come by way of the full node")
	}
}

func TestAStrandedVolumeMovesByItself(t *testing.T) {
	for _, copies := range []string{"1", "2"} {
		t.Run(copies, func(t *testing.T) {
			v := newVault(t, 3, map[string]any{valid.CopiesAnnotation: copies})
			_, _, other := v.cast()
			v.node(1).setZone(other.name, shopZone)
			v.replicated.tie = inShop
			v.node(1).remove(database)
			v.replicated.putDatabase(v.node(1), deployment("db"), 1)
			v.commits(time.Minute, other)
		})
	}
}

func TestAPodThatCanRunNowhereTiesNoOtherDown(t *testing.T) {
	v := newVault(t, 3, nil)
	spec := claiming("data0")
	spec["nodeSelector"] = map[string]any{"a": "typo"}
	v.put(v.node(1), state.MakeKey(state.Pods, "default", "debug"), map[string]any{"spec": spec})
	v.Run(15 * time.Second)
	primary, spare, _ := v.cast()
	v.crash(primary, true)
	v.commits(valid.DefaultFailoverDelay+3*time.Second, spare)
}

// apart gives the database two claims whose copies are on different nodes.
func (v vault) apart() (primary *Node) {
	first := v.node(1)
	only := func(open *Node) {
		for _, n := range v.nodes {
			first.cordon(n.name, n != open)
		}
		v.Run(3 * time.Second)
	}
	only(first)
	for i := range 2 {
		v.replicated.putClaim(first, simClaim(i), "16Mi", map[string]any{valid.CopiesAnnotation: "1"})
		v.put(first, deployment(simClaimName(i)), map[string]any{"spec": map[string]any{"template": map[string]any{"spec": claiming(simClaimName(i))}}})
	}
	v.Run(5 * time.Second)
	for i := range 2 {
		only(v.node(2 + i))
		v.replicated.putClaim(first, simClaim(i), "16Mi", map[string]any{valid.CopiesAnnotation: "2"})
		v.Run(3 * time.Second)
	}
	for i := range 3 {
		first.remove(deployment(simClaimName(i)))
		first.cordon(v.nodes[i].name, false)
	}
	v.replicated.putDatabase(first, database, 2)
	v.commits(5*time.Second, first)
	if all := first.core.View().Replicated; slices.Equal(holders(all[0]), holders(all[1])) {
		v.t.Fatalf("both are on %v", holders(all[0]))
	}
	return first
}

func TestTheCopiesOfAPodsClaimsAreGathered(t *testing.T) {
	v := vault{newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true})}
	primary := v.apart()
	v.settlesOn(30*time.Second, primary, v.node(2))
	catchUps := v.Counts.CatchUps
	v.always(2*time.Minute, "they stay there", func() bool { return v.Counts.CatchUps == catchUps })
}

func TestClaimsThatFailOverApartComeTogether(t *testing.T) {
	v := vault{newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true})}
	v.crash(v.apart(), true)
	v.commits(time.Minute, v.node(2))
}

// blackout cuts a shop of two nodes off from the voters, and then its power.
func (v vault) blackout() {
	v.split([]int{4, 5}, []int{1, 2, 3})
	for _, i := range []int{4, 5} {
		v.crash(v.node(i), true)
	}
	v.node(4).start()
	v.node(5).start()
}

func TestAShopBootsWithoutTheVoters(t *testing.T) {
	v := newShop(t, 5, nil, 4, 5)
	primary, spare, _ := v.cast()
	v.blackout()
	v.commits(30*time.Second, primary)
	v.net.heal()
	v.within(time.Minute, "the copy may take over again", func() bool { return v.volume(spare).Images[1].TakesOver })
	v.crash(primary, true)
	v.commits(valid.DefaultFailoverDelay+3*time.Second, spare)
}

func TestAShopGoesOnWithoutTheVotersWhenItsCopyReturns(t *testing.T) {
	for _, failover := range []string{"safe", "manual"} {
		t.Run(failover, func(t *testing.T) {
			v := newShop(t, 5, map[string]any{valid.FailoverAnnotation: failover}, 4, 5)
			primary, spare, _ := v.cast()
			v.split([]int{4, 5}, []int{1, 2, 3})
			v.crash(spare, true)
			v.Run(time.Minute)
			spare.start()
			v.commits(time.Minute, primary)
		})
	}
}

// Each raid gets a shop of two nodes. Its primary boots without the voters and without a stream to its copy, so it goes on alone if it may.
var waiverRaids = map[Bug]func(v vault, primary, spare *Node){
	BreakWaiver: func(v vault, primary, _ *Node) {
		v.blackout()
		v.Run(30 * time.Second)
		v.crash(primary, true)
	},
	HastyWaiver: func(v vault, primary, spare *Node) { // the voters let the copy take over, and it does not hear of that
		v.net.tap = func(from, _ *Node, frame []byte) {
			if from == spare && bytes.Contains(frame, []byte(`"attempt"`)) {
				v.net.tap = nil
				for _, voter := range v.nodes[:3] {
					v.net.mute[[2]int{voter.index, spare.index}] = true
				}
			}
		}
		v.crash(primary, true)
		v.within(time.Minute, "the copy asks", func() bool { return v.net.tap == nil })
		v.Run(time.Second)
		v.split([]int{4, 5}, []int{1, 2, 3})
		primary.start()
		v.Run(30 * time.Second)
		v.crash(primary, true)
	},
}

func TestEachRuleOfWaiversIsNeeded(t *testing.T) {
	for bug, raid := range waiverRaids {
		for _, planted := range []Bug{NoBug, bug} {
			cfg := Config{Seed: 7, Nodes: 5, DelayMax: 2 * time.Millisecond, SyncMax: 2 * time.Millisecond, Votes: true, Disks: true, Bug: planted}
			v := vault{&stage{t: t, World: New(cfg)}}
			v.Run(5 * time.Second)
			v.openShop(nil, 4, 5)
			primary, spare, _ := v.cast()
			v.engines.blocked[pair(primary, spare)] = true
			raid(v, primary, spare)
			v.net.heal()
			v.Run(40 * time.Second)
			v.caught(bug, planted)
		}
	}
}
