package testnet

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core"
	"holon/node/disk/mirror"
)

// vault is a stage with a database on one replicated volume.
type vault struct{ *stage }

func newVault(t *testing.T, nodes int, policy map[string]any) vault {
	t.Helper()
	v := vault{newStageOf(t, Config{Nodes: nodes, Votes: true, Disks: true})}
	v.fill(policy)
	return v
}

func (v vault) fill(policy map[string]any) {
	v.t.Helper()
	v.replicated.putClaim(v.node(1), simClaim(0), "16Mi", policy)
	v.replicated.putDatabase(v.node(1), database, 1)
	v.within(10*time.Second, "it is healthy", func() bool { return v.Counts.Flushes > 3 && v.volume(v.node(1)).Health == core.VolumeHealthy })
	v.Run(2 * time.Second)
}

func (v vault) volume(n *Node) core.ReplicatedVolume {
	if all := n.core.View().Replicated; len(all) > 0 {
		return all[0]
	}
	return core.ReplicatedVolume{}
}

// cast returns the primary, its first copy and a node that has no image, as n1 knows them.
func (v vault) cast() (primary, spare, other *Node) {
	images := v.volume(v.node(1)).Images
	for _, n := range v.nodes {
		switch at := slices.IndexFunc(images, func(i core.VolumeImage) bool { return i.Node == n.name }); at {
		case 0:
			primary = n
		case 1:
			spare = n
		case -1:
			other = n
		}
	}
	return primary, spare, other
}

// commits waits until a pod on a node has had a flush acknowledged.
func (v vault) commits(d time.Duration, n *Node) {
	v.t.Helper()
	flushes := -1
	v.within(d, "a commit on "+n.name, func() bool {
		if !n.up || !v.engines.on(n).written(v.volume(n).Name) {
			flushes = -1
		} else if flushes < 0 {
			flushes = v.Counts.Flushes
		}
		return flushes >= 0 && v.Counts.Flushes > flushes
	})
}

func (v vault) stands(d time.Duration, n *Node, health core.VolumeHealth, words string) {
	v.t.Helper()
	v.within(d, string(health)+": "+words, func() bool { return v.volume(n).Health == health && strings.Contains(v.volume(n).Why, words) })
}

func (v vault) promote(n *Node, force bool) (err error) {
	n.ask(core.PromoteVolume{Claim: simClaim(0), Force: force}, func(ack core.Ack) { err = ack.Err })
	v.Run(100 * time.Millisecond)
	return err
}

func TestAReplicatedVolumeFailsOver(t *testing.T) {
	for name, fault := range map[string]func(vault, *Node){
		"power cut":   func(v vault, n *Node) { v.crash(n, true) },
		"split":       func(v vault, n *Node) { v.net.isolate(n) },
		"failed disk": func(v vault, n *Node) { v.replicated.breakImage(v.engines.on(n)) },
	} {
		t.Run(name, func(t *testing.T) {
			v := newVault(t, 3, nil)
			primary, spare, _ := v.cast()
			volume := v.volume(spare).Name
			fault(v, primary)
			v.commits(valid.DefaultFailoverDelay+3*time.Second, spare)
			if v.engines.on(primary).written(volume) && !v.frozenOn(primary) {
				t.Error("the old pod still runs")
			}
			v.net.heal()
			v.recover()
			v.stands(time.Minute, spare, core.VolumeHealthy, "")
			if v.Counts.Failovers != 1 || v.volume(primary).Name != volume || v.volume(primary).Images[0].Node != spare.name {
				t.Errorf("after %d failovers it is %+v", v.Counts.Failovers, v.volume(primary))
			}
		})
	}
}

// Otherwise 'holon down' waits half a minute for it to move.
func TestAPodWithItsDataHereIsNotExpectedToMove(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, _, _ := v.cast()
	primary.drains = true
	v.ask(primary, core.Drain{On: true})
	v.Run(time.Second)
	if view := primary.core.View(); view.Runs != 1 || view.Staying != 1 {
		t.Errorf("%d of %d runs are expected to stay", view.Staying, view.Runs)
	}
}

func TestNoRestartOfHolonDisturbsAReplicatedVolume(t *testing.T) {
	v := newVault(t, 3, map[string]any{valid.StandInDelayAnnotation: "2s"})
	primary, _, _ := v.cast()
	before := v.Counts
	restart := func(n *Node, away time.Duration) {
		v.crash(n, false)
		v.engines.on(n).kill()
		v.Run(away)
		n.start()
		v.Run(5 * time.Second)
	}
	for _, n := range v.nodes {
		restart(n, 18*time.Second)
		v.announceRestart(n)
		v.Run(time.Second)
		restart(n, 45*time.Second)
	}
	if v.commits(time.Second*3, primary); v.Counts.Terms != before.Terms || v.Counts.CatchUps != before.CatchUps || v.Counts.ClaimStarts != before.ClaimStarts {
		t.Errorf("before: %+v\nafter: %+v", before, v.Counts)
	}
}

func TestACopyThatStaysAwayIsRebuilt(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, other := v.cast()
	v.crash(spare, true)
	v.Run(mirror.Silence)
	v.commits(3*time.Second, primary)
	v.stands(time.Second, primary, core.VolumeDegraded, "the copy on "+spare.name+" does not answer")
	v.stands(11*time.Minute, primary, core.VolumeHealthy, "")
	spare.start()
	v.within(time.Minute, "the old copy is removed", func() bool { return len(v.engines.on(spare).images) == 0 })
	if images := v.volume(primary).Images; len(images) != 2 || images[1].Node != other.name {
		t.Errorf("the images are %+v", images)
	}
}

func TestTwoNodesNeedAPersonOnlyWhenThePrimaryDies(t *testing.T) {
	v := newVault(t, 2, nil)
	primary, spare, _ := v.cast()
	old := v.volume(spare).Name
	v.crash(spare, true)
	v.crash(primary, true)
	primary.start()
	v.commits(time.Minute, primary)
	spare.start()
	v.stands(time.Minute, spare, core.VolumeHealthy, "")

	v.crash(primary, true)
	v.Run(time.Minute)
	v.stands(time.Second, spare, core.VolumeNeedsPromotion, "without a third machine")
	if err := v.promote(spare, false); !errors.Is(err, core.ErrStays) || v.promote(spare, true) != nil {
		t.Fatalf("without --force: %v", err)
	}
	v.commits(5*time.Second, spare)
	primary.start()
	v.stands(time.Minute, spare, core.VolumeHealthy, "")
	v.Run(time.Minute)
	if image := v.engines.on(primary).images[old]; image == nil || !v.engines.chronicle(old).holds(image.blocks) {
		t.Error("the old primary has not kept its image as it was")
	}
}

func TestAnInconsistentCopyIsNeverPromoted(t *testing.T) {
	v := newVault(t, 3, map[string]any{valid.FailoverAnnotation: "lossy"})
	primary, spare, _ := v.cast()
	image := v.engines.on(spare).images[v.volume(spare).Name]
	v.crash(spare, true)
	v.Run(10 * time.Second)
	spare.start()
	for end := v.now + time.Minute; !image.label.Inconsistent && v.now < end; {
		v.Run(100 * time.Microsecond)
	}
	v.net.isolate(primary)
	v.crash(primary, true)
	v.Run(time.Minute)
	v.stands(time.Second, spare, core.VolumeWaiting, "no node in reach has a complete copy")
	if err := v.promote(spare, true); err == nil || v.Counts.VolumesForked > 0 {
		t.Fatalf("--force: %v", err)
	}
}

func TestALossyVolumeGoesOnFromACopyThatIsBehind(t *testing.T) {
	v := newVault(t, 3, map[string]any{valid.FailoverAnnotation: "lossy", valid.ModeAnnotation: "async"})
	primary, spare, _ := v.cast()
	v.crash(primary, true)
	if v.commits(15*time.Second, spare); v.Counts.VolumesForked != 1 {
		t.Errorf("%d volumes were forked", v.Counts.VolumesForked)
	}
}

func TestWritesWaitForMinCopies(t *testing.T) {
	v := newVault(t, 3, map[string]any{valid.MinCopiesAnnotation: "2"})
	primary, spare, _ := v.cast()
	v.crash(spare, true)
	v.Run(time.Second)
	flushes := v.Counts.Flushes
	v.always(time.Minute, "no flush is acknowledged", func() bool { return v.Counts.Flushes == flushes })
	v.stands(time.Second, primary, core.VolumeWaiting, valid.MinCopiesAnnotation)
	spare.start()
	v.commits(20*time.Second, primary)
}

func TestAReplicatedVolumeMoves(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, other := v.cast()
	for _, hop := range [][2]*Node{{primary, spare}, {spare, other}} {
		v.ask(hop[0], core.MoveVolume{Claim: simClaim(0), To: hop[1].name})
		v.commits(10*time.Second, hop[1])
		v.stands(10*time.Second, hop[1], core.VolumeHealthy, "")
		v.Run(2 * time.Second)
	}
	if images := v.volume(other).Images; len(images) != 2 || v.Counts.VolumesForked > 0 {
		t.Errorf("the images are %+v", images)
	}
}

func TestAScrubNamesADifference(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, _ := v.cast()
	v.engines.resting = true
	v.Run(time.Second)
	image := v.engines.on(spare).images[v.volume(spare).Name]
	image.blocks[pieceBlocks+1]++
	primary.w.replicated.putClaim(primary, simClaim(0), "16Mi", map[string]any{valid.ScrubAnnotation: "now"})
	v.within(10*time.Second, "it is named", func() bool { return slices.Equal(v.volume(spare).Images[1].Differs, []int64{pieceBlocks * blockBytes}) })
	v.ask(spare, core.RemoveVolume{Name: v.volume(spare).Name})
	v.within(10*time.Second, "the copy is built again", func() bool {
		now := v.volume(primary)
		return now.Health == core.VolumeHealthy && now.Images[1].Differs == nil
	})
}

func TestARestoredPrimaryDoesNotGoOnUnannounced(t *testing.T) {
	v := newVault(t, 2, nil)
	primary, spare, _ := v.cast()
	volume := v.volume(spare).Name
	image := v.engines.on(primary).images[volume]
	v.copyDisk(primary)
	blocks := slices.Clone(image.durable)
	v.Run(11 * time.Minute)
	v.rollBack(primary, false)
	image.blocks, image.durable = blocks, slices.Clone(blocks)
	primary.start()
	v.Run(time.Minute)
	v.stands(time.Second, spare, core.VolumeNeedsPromotion, "is not the one with which it became the primary")
}

func TestTheImagesOfADeletedClaimGo(t *testing.T) {
	v := newVault(t, 3, nil)
	v.node(1).remove(database)
	v.node(1).remove(simClaim(0))
	v.within(time.Minute, "no image, note or register is left", func() bool {
		return !slices.ContainsFunc(v.nodes, func(n *Node) bool {
			left := len(v.engines.on(n).images)
			for key := range n.disk.pairs {
				if strings.HasPrefix(key, "cu/") || strings.HasPrefix(key, "q/r/volume/") {
					left++
				}
			}
			return left > 0
		})
	})
}

func TestNoReplicatedVolumeIsMadeBesideAnOlderMember(t *testing.T) {
	v := vault{newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true})}
	old := v.node(3)
	v.node(1).cordon(old.name, true)
	v.crash(old, false)
	old.level = state.ReplicasLevel - 1
	old.start()
	v.Run(5 * time.Second)
	v.replicated.putClaim(v.node(1), simClaim(0), "16Mi", nil)
	v.replicated.putDatabase(v.node(1), database, 1)
	v.always(20*time.Second, "nothing is mounted", func() bool { return v.Counts.Terms == 0 && v.Counts.ClaimStarts == 0 })
	v.crash(old, false)
	old.level = 0
	old.start()
	v.within(time.Minute, "it runs", func() bool { return v.Counts.Flushes > 3 })
}

// raids show the bugs that random histories seldom do. Each gets a healthy volume on three nodes.
var raids = map[Bug]struct {
	policy map[string]any
	play   func(v vault, primary, spare, other *Node)
}{
	NoCopyWait: {nil, func(v vault, primary, spare, _ *Node) {
		v.engines.blocked[pair(primary, spare)] = true
		v.Run(2 * time.Second)
		v.crash(primary, true)
	}},
	DropFirst: {nil, func(v vault, primary, _, _ *Node) { v.net.isolate(primary) }},
	ListFirst: {nil, func(v vault, primary, spare, other *Node) { // the voters take the copy in, and the primary never hears of it
		id := []byte(v.engines.on(spare).images[v.volume(spare).Name].label.ID)
		v.engines.blocked[pair(primary, spare)] = true
		v.Run(2 * mirror.Silence)
		clear(v.engines.blocked)
		v.net.tap = func(from, _ *Node, frame []byte) {
			if from == primary && bytes.Contains(frame, id) {
				v.net.mute[[2]int{spare.index, primary.index}], v.net.mute[[2]int{other.index, primary.index}] = true, true
				v.after(20*time.Millisecond, func() { v.net.isolate(primary) })
			}
		}
	}},
	AnyCopy: {nil, func(v vault, primary, spare, _ *Node) {
		v.crash(spare, true)
		v.Run(10 * time.Second)
		v.crash(primary, true)
		spare.start()
	}},
	NoSeal: {map[string]any{valid.CopiesAnnotation: "3"}, func(v vault, primary, _, _ *Node) { // an engine returns without its daemon
		last := v.named(v.volume(primary).Images[2].Node)
		v.crash(last, true)
		v.Run(10 * time.Second)
		v.crash(primary, false)
		v.net.isolate(primary)
		last.start()
		v.Run(30 * time.Second)
		v.net.heal()
	}},
	AnyTerm: {map[string]any{valid.FailoverAnnotation: "manual"}, func(v vault, primary, spare, _ *Node) { // only the voters could tell it
		v.net.isolate(primary)
		v.Run(10 * time.Second)
		if err := v.promote(spare, false); err != nil {
			v.t.Fatal(err)
		}
		v.Run(time.Second)
		v.net.filter = func(to *Node, frame []byte) bool { return to != primary || len(core.RecordsIn(frame)) == 0 }
		v.net.heal()
	}},
	HastyDiscard: {nil, func(v vault, primary, spare, _ *Node) {
		v.engines.resting = true
		v.crash(spare, false)
		primary.w.replicated.putClaim(primary, simClaim(0), "16Mi", map[string]any{valid.CopiesAnnotation: "1"})
		v.Run(5 * time.Second)
		v.crash(primary, true)
		v.engines.powerCut(primary, true)
		spare.start()
	}},
}

func TestEachRuleOfReplicatedVolumesIsNeeded(t *testing.T) {
	for bug, raid := range raids {
		for _, planted := range []Bug{NoBug, bug} {
			cfg := Config{Seed: 7, Nodes: 3, DelayMax: 2 * time.Millisecond, SyncMax: 2 * time.Millisecond, Votes: true, Disks: true, Bug: planted}
			v := vault{&stage{t: t, World: New(cfg)}}
			v.Run(5 * time.Second)
			v.fill(raid.policy)
			primary, spare, other := v.cast()
			raid.play(v, primary, spare, other)
			v.Run(40 * time.Second)
			v.caught(bug, planted)
		}
	}
}

// caught wants the raid for a bug to have broken its rule if it was planted, and else none.
func (v vault) caught(bug, planted Bug) {
	bad := v.Violations()
	if caught := slices.ContainsFunc(bad, func(b string) bool { return strings.Contains(b, bug.Rule()) }); planted == NoBug && len(bad) > 0 || planted == bug && !caught {
		v.t.Errorf("the raid for %s finds %q with the bug %q", bug, bad, planted)
	}
}

func TestTheClaimsOfAPodStayTogether(t *testing.T) {
	v := vault{newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true})}
	v.replicated.putClaim(v.node(1), simClaim(0), "16Mi", nil)
	v.replicated.putClaim(v.node(1), simClaim(1), "16Mi", nil)
	v.replicated.putDatabase(v.node(1), database, 2)
	v.Run(10 * time.Second)
	primary, spare, _ := v.cast()
	v.crash(primary, true)
	v.commits(valid.DefaultFailoverDelay+3*time.Second, spare)
	primary.start()
	v.Run(30 * time.Second)
	v.replicated.breakImage(v.engines.on(spare)) // only one of them fails over, and the other follows
	v.commits(time.Minute, primary)
}

func TestANewClusterOnALANFailsOverSooner(t *testing.T) {
	for name, c := range map[string]struct {
		edge   bool
		policy map[string]any
		delay  time.Duration
	}{
		"lan":                {false, nil, valid.QuickFailoverDelay},
		"a delay of its own": {false, map[string]any{valid.StandInDelayAnnotation: "10s"}, 10 * time.Second},
		"edge":               {true, nil, valid.DefaultFailoverDelay},
	} {
		t.Run(name, func(t *testing.T) {
			v := vault{newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true, Edge: c.edge})}
			v.node(1).put(state.MakeKey(state.Namespaces, "", defaults.ClusterRecord), annotated(defaults.QuickFailover.Annotation(), string(defaults.Adopted)))
			v.Run(30 * time.Second)
			v.fill(c.policy)
			primary, spare, _ := v.cast()
			volume := v.volume(spare)
			if volume.Policy.Delay != c.delay {
				t.Fatalf("the delay is %v, want %v", volume.Policy.Delay, c.delay)
			}
			if c.edge {
				return // the failure detector takes longer than that
			}
			v.net.isolate(primary)
			v.always(c.delay-mirror.PingEvery, "no copy takes over early", func() bool { return v.Counts.Terms == 1 })
			v.within(time.Second, "a copy takes over", func() bool { return v.Counts.Terms == 2 })
			if v.engines.on(primary).served[volume.Name].term != nil && !v.frozenOn(primary) {
				t.Error("the old primary can still be read")
			}
			v.commits(2*time.Second, spare)
		})
	}
}
