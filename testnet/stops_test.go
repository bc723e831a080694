package testnet

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// duties asks a node that goes down what it still waits for.
func (v vault) duties(n *Node) (d core.Duties) {
	v.t.Helper()
	answered := false
	n.ask(core.StepDown{}, func(ack core.Ack) { d, answered = ack.Duties, true })
	v.within(time.Second, "an answer to StepDown", func() bool { return answered })
	return d
}

func (v vault) announce(nodes ...*Node) {
	v.t.Helper()
	for _, n := range nodes {
		v.ask(n, core.ShutDown{})
	}
	v.Run(2 * time.Second)
}

// halt does the rest of what the shell does at a shutdown, and switches each node off as soon as it has no duty left.
func (v vault) halt(nodes ...*Node) {
	v.t.Helper()
	for _, n := range nodes {
		v.duties(n)
		v.ask(n, core.ShutDown{Halt: true})
	}
	v.within(time.Minute, "they are off", func() bool {
		for _, n := range nodes {
			if n.up && v.isFree(n) {
				v.crash(n, true)
			}
		}
		return !slices.ContainsFunc(nodes, func(n *Node) bool { return n.up })
	})
}

func (v vault) isFree(n *Node) bool {
	d := v.duties(n)
	return d.Own+len(d.Pinning)+len(d.Ending) == 0
}

func (v vault) shutDown(nodes ...*Node) {
	v.t.Helper()
	v.announce(nodes...)
	v.halt(nodes...)
}

// With two nodes no copy could take over by itself, and with async none would be known to be current.
func TestAPrimaryThatShutsDownHandsOver(t *testing.T) {
	for name, c := range map[string]struct {
		nodes  int
		policy map[string]any
	}{"two nodes": {2, nil}, "three nodes": {3, nil}, "async": {3, map[string]any{valid.ModeAnnotation: "async"}}} {
		t.Run(name, func(t *testing.T) {
			v := newVault(t, c.nodes, c.policy)
			primary, spare, _ := v.cast()
			v.announce(primary)
			v.duties(primary)
			v.ask(primary, core.ShutDown{Halt: true})
			v.commits(time.Minute, spare) // while other pods may still keep the machine on
			if len(slottedPods(primary)) != 1 {
				t.Error("the pod was removed, which can hang during a shutdown")
			}
			v.halt(primary)
			if !slices.ContainsFunc(v.facts.list, func(f saidFact) bool { return f.Reason == "VolumeMoved" }) {
				t.Error("it was not handed over")
			}
			primary.start()
			v.stands(time.Minute, spare, core.VolumeHealthy, "")
		})
	}
}

func TestAShutdownLeavesAVolumeThatFailsOverOnlyByHand(t *testing.T) {
	v := newVault(t, 3, map[string]any{valid.FailoverAnnotation: "manual"})
	primary, spare, _ := v.cast()
	v.shutDown(primary)
	v.stands(time.Minute, spare, core.VolumeNeedsPromotion, valid.FailoverAnnotation)
	primary.start()
	v.commits(time.Minute, primary)
}

func TestCopiesAndVotersOutstayAPrimaryThatShutsDownWithThem(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, other := v.cast()
	v.announce(v.nodes...)
	for _, n := range []*Node{spare, other} {
		v.ask(n, core.ShutDown{Halt: true})
	}
	v.always(20*time.Second, "the others stay", func() bool {
		return slices.Contains(v.duties(spare).Ending, primary.name) && slices.Contains(v.duties(other).Ending, primary.name)
	})
	v.commits(3*time.Second, primary)
	v.halt(v.nodes...)

	// The primary's machine does not survive the night, and its copy is still entitled to take over.
	spare.start()
	other.start()
	v.commits(time.Minute, spare)
}

func TestNodesWithCrossedVolumesDoNotWaitForEachOtherForever(t *testing.T) {
	v := newVault(t, 2, nil)
	primary, spare, _ := v.cast()
	spec := claiming("")
	spec["volumes"] = []any{map[string]any{"name": "data", "persistentVolumeClaim": map[string]any{"claimName": "data1"}}}
	v.replicated.putClaim(primary, simClaim(1), "16Mi", nil)
	v.put(primary, deployment("second"), map[string]any{"spec": map[string]any{"replicas": int64(1), "template": map[string]any{"spec": spec}}})
	second := func(on *Node) bool {
		all := primary.core.View().Replicated
		return len(all) == 2 && all[1].Health == core.VolumeHealthy && all[1].Images[0].Node == on.name
	}
	v.within(time.Minute, "the second volume is healthy", func() bool { return second(primary) || second(spare) })
	if second(primary) {
		v.ask(primary, core.MoveVolume{Claim: simClaim(1), To: spare.name})
		v.within(time.Minute, "they are crossed", func() bool { return second(spare) })
	}
	v.announce(v.nodes...)
	if len(v.duties(primary).Ending) != 1 || len(v.duties(spare).Ending) != 1 {
		t.Error("one would not wait for the other")
	}
	v.halt(v.nodes...)
}

// A UPS may also shut the machines down one after the other.
func TestAPrimaryGoesOnAfterAllOthersHaveShutDown(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, other := v.cast()
	v.shutDown(other)
	v.shutDown(spare)
	v.Run(time.Minute)
	v.commits(3*time.Second, primary)
}

// The voters shrink to one when it resigns, which must not cost the copy its right to take over.
func TestAPrimaryThatLeavesWithoutAHandoverIsReplaced(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, _ := v.cast()
	primary.drains, primary.leaving = true, true
	v.ask(primary, core.StopAll{})
	primary.ask(core.Resign{}, func(core.Ack) {})
	v.within(time.Minute, "one voter is left", func() bool { return len(spare.core.View().Quorum.Voters) == 1 })
	v.Run(5 * time.Second)
	v.ask(primary, core.Leave{})
	v.Run(time.Second)
	v.crash(primary, true)
	v.commits(time.Minute, spare)
}

func (v vault) acceptMove(n *Node) (moved *core.Moved, err error) {
	n.ask(core.AcceptMove{}, func(ack core.Ack) { moved, err = ack.Moved, ack.Err })
	v.Run(100 * time.Millisecond)
	return moved, err
}

// moveData restarts a node from a copy of its data directory.
func (v vault) moveData(n *Node) {
	v.crash(n, true)
	n.doubt, n.movedFrom = "it is a copy", append(n.movedFrom, n.replicaOnDisk())
	n.start()
}

func TestAMovedDataDirectoryNeedsOneCommand(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		v := newVault(t, nodes, nil)
		primary, spare, _ := v.cast()
		volume := v.volume(primary).Name
		v.shutDown(v.nodes...)
		for _, n := range v.nodes {
			v.moveData(n)
		}
		v.stands(time.Minute, spare, core.VolumeNeedsPromotion, "holon node moved "+primary.name)

		v.crash(spare, false)
		v.Run(time.Minute)
		if _, err := v.acceptMove(primary); !errors.Is(err, core.ErrStays) || !strings.Contains(err.Error(), spare.name+" is out of reach") {
			t.Errorf("without the copy: %v", err)
		}
		spare.start()
		v.Run(10 * time.Second)
		if moved, err := v.acceptMove(primary); err != nil || !slices.Equal(moved.Claims, []state.Key{simClaim(0)}) {
			t.Fatalf("%+v, %v", moved, err)
		}
		v.commits(time.Minute, primary)
		if v.stands(time.Minute, spare, core.VolumeHealthy, ""); v.volume(spare).Name != volume {
			t.Error("the claim has gone on with another volume")
		}
	}
}

func TestARestoredDataDirectoryDoesNotPassForAMovedOne(t *testing.T) {
	v := newVault(t, 2, nil)
	primary, spare, _ := v.cast()
	image := v.engines.on(primary).images[v.volume(spare).Name]
	v.copyDisk(primary)
	blocks := slices.Clone(image.durable)
	v.Run(11 * time.Minute)
	v.rollBack(primary, true)
	image.blocks, image.durable = blocks, slices.Clone(blocks)
	primary.movedFrom = append(primary.movedFrom, primary.replicaOnDisk())
	primary.start()
	v.Run(time.Minute)
	if moved, err := v.acceptMove(primary); err == nil && len(moved.Claims) > 0 {
		t.Errorf("it goes on as the primary of %v", moved.Claims)
	}
	v.stands(time.Second, spare, core.VolumeNeedsPromotion, "is not the one with which it became the primary")
}
