package testnet

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/view"
	"holon/node/core"
	"holon/runtime"
)

var quickDelay = map[string]any{valid.StandInDelayAnnotation: valid.QuickFailoverDelay.String()}

func newPatient(t *testing.T, nodes int) vault {
	t.Helper()
	v := newVault(t, nodes, quickDelay)
	v.replicated.key, v.replicated.claims = database, 1
	return v
}

func illnessNamed(name string) illness {
	return illnesses[slices.IndexFunc(illnesses, func(ill illness) bool { return ill.name == name })]
}

func (v vault) frozenOn(n *Node) bool {
	return slices.ContainsFunc(n.host.Statuses(v.now), func(p runtime.Status) bool { return p.Suspended && alive(&p) })
}

func (v vault) moves() int { return v.Counts.Failovers + v.Counts.HandedOver }

func TestASickPrimaryGivesItsVolumeUp(t *testing.T) {
	for _, ill := range illnesses {
		t.Run(ill.name, func(t *testing.T) {
			v := newPatient(t, 3)
			primary, spare, other := v.cast()
			_, run := v.sickness.server()
			cure := v.sickness.strike(primary, ill)
			if ill.harmless {
				v.sickness.judgeUndisturbed(run, ill.name)
				return
			}
			v.commits(30*time.Second, spare)
			v.within(time.Second, "the old pod has ended", func() bool { return primary.paused || !v.engines.on(primary).written(v.volume(spare).Name) })
			for _, m := range other.core.View().Members {
				if m.Name == primary.name && m.InReach() && slices.ContainsFunc(m.Status.Runs, func(r state.RunStatus) bool { return r.IP != "" }) {
					t.Errorf("Services could still lead to the old pod: %+v", m.Status.Runs)
				}
			}
			if said := fmt.Sprint(other.problems()); !strings.Contains(said, primary.name) {
				t.Errorf("%s does not tell of %s: %s", other.name, primary.name, said)
			}
			cure()
			v.stands(time.Minute, spare, core.VolumeHealthy, "")
			v.always(time.Minute, "it has moved once", func() bool { return v.moves() == 1 })
		})
	}
}

// The old volume stays mounted under its pod, and the order to stop that would wait for the disk.
func TestAForcedPromotionEndsThePodOnADeadDisk(t *testing.T) {
	v := newPatient(t, 2)
	primary, _ := v.sickness.server()
	spare, volume := v.nodes[1-primary.index], v.volume(primary).Name
	primary.stopDisk(0)
	v.Run(5 * time.Second)
	v.ask(spare, core.PromoteVolume{Claim: simClaim(0), Force: true})
	v.within(5*time.Second, "the old pod has ended", func() bool { return !v.engines.on(primary).written(volume) })
}

func TestASickCopyDoesNotDisturbThePrimary(t *testing.T) {
	for _, ill := range illnesses {
		t.Run(ill.name, func(t *testing.T) {
			v := newPatient(t, 3)
			_, spare, _ := v.cast()
			_, run := v.sickness.server()
			cure := v.sickness.strike(spare, ill)
			v.sickness.judgeUndisturbed(run, ill.name)
			cure()
			v.sickness.judgeUndisturbed(run, "its cure")
		})
	}
}

func TestANodeWithoutImagesSaysWhenItsDiskWorksAgain(t *testing.T) {
	v := newPatient(t, 3)
	_, _, other := v.cast()
	able := func() bool { return other.core.View().Members[other.index].Status.Disks.Able }
	cure := other.stopEngine(0)
	v.within(time.Second, "it takes no copies", func() bool { return !able() })
	cure()
	v.within(time.Second, "it takes copies again", able)
}

func TestAFaultOfAllNodesMovesNothingInCircles(t *testing.T) {
	for _, ill := range illnesses {
		t.Run(ill.name, func(t *testing.T) {
			v := newPatient(t, 3)
			for _, n := range v.nodes {
				v.sickness.cures = append(v.sickness.cures, v.sickness.strike(n, ill))
			}
			tries := 0
			if v.node(1).condition.cannotStart {
				tries = 1
			}
			v.Run(5 * time.Minute)
			v.sickness.calm()
			v.Run(time.Minute)
			if server, _ := v.sickness.server(); server == nil || v.moves() != tries {
				t.Errorf("it has moved %d times, want %d; it serves: %v", v.moves(), tries, server != nil)
			}
		})
	}
}

func TestAServiceThatNeverRanMovesNoOtherFromASilentRuntime(t *testing.T) {
	v := newPatient(t, 3)
	primary, _, _ := v.cast()
	_, run := v.sickness.server()
	primary.host.SetImageMissing("typo", true)
	v.replicated.tie = func(spec map[string]any) { spec["containers"].([]any)[0].(map[string]any)["image"] = "typo" }
	v.replicated.putDatabase(primary, deployment("worker"), 1)
	v.Run(2 * time.Minute)
	primary.silenceRuntime()
	v.sickness.judgeUndisturbed(run, "a silent runtime")
}

func TestTwoMachinesMoveAPodThatCannotStart(t *testing.T) {
	v := newPatient(t, 2)
	primary, spare, _ := v.cast()
	for _, hop := range [][2]*Node{{primary, spare}, {spare, primary}} {
		cure := v.sickness.strike(hop[0], illnessNamed("containers that cannot start"))
		v.commits(30*time.Second, hop[1])
		cure()
		v.Run(30 * time.Second)
	}
}

func TestAPodWithoutDataTriesEachNodeOnce(t *testing.T) {
	s := newStage(t, 3)
	s.node(1).condition.cannotStart, s.node(2).condition.cannotStart = true, true
	s.deploy(s.node(1), "web", "web", map[string]any{"replicas": int64(3)})
	s.within(30*time.Second, "all run on the third node", s.whole(deployment("web"), 3))

	s.node(3).condition.cannotStart = true
	s.deploy(s.node(1), "lost", "web", map[string]any{"replicas": int64(1)})
	s.Run(2 * time.Minute)
	home := s.slot(s.node(1), deployment("lost"), 0).Home
	s.Run(15 * time.Minute)
	if now := s.slot(s.node(1), deployment("lost"), 0).Home; now != home {
		t.Errorf("its home was %+v, and is %+v", home, now)
	}
}

// rebootSwitchSlowly brings the port of the primary up last.
func (v vault) rebootSwitchSlowly(away time.Duration) {
	primary, _, _ := v.cast()
	_, run := v.sickness.server()
	v.sickness.rebootSwitch(away)
	v.net.isolate(primary)
	v.Run(min(away/2, 10*time.Second))
	v.net.heal()
	v.sickness.judgeUndisturbed(run, fmt.Sprint("an outage of ", away))
}

func TestAnOutageOfTheSwitchRestartsNothing(t *testing.T) {
	v := newPatient(t, 3)
	for away := time.Second; away < 3*time.Minute; away += away / 2 {
		v.rebootSwitchSlowly(away)
	}
	if c := v.Counts; c.CutOffFreezes == 0 || c.CutOffThaws != c.CutOffFreezes {
		t.Errorf("%d freezes, %d thaws", c.CutOffFreezes, c.CutOffThaws)
	}
}

func TestAPrimaryThatMissesItsFirstChanceIsReplaced(t *testing.T) {
	v := newPatient(t, 3)
	primary, spare, _ := v.cast()
	v.sickness.rebootSwitch(time.Minute)
	v.crash(primary, true)
	v.commits(20*time.Second, spare)
}

func TestPodsStayFrozenThroughARestartOfTheDaemon(t *testing.T) {
	v := newPatient(t, 3)
	primary, _, _ := v.cast()
	_, run := v.sickness.server()
	v.split([]int{1}, []int{2}, []int{3})
	v.stands(valid.QuickFailoverDelay, primary, core.VolumeWaiting, "its pods are frozen")
	v.crash(primary, false)
	primary.start()
	v.always(20*time.Second, "it is frozen", func() bool { return v.frozenOn(primary) })
	v.net.heal()
	v.sickness.judgeUndisturbed(run, "a restart of its daemon")
}

func TestTheLastMachineNamesTheCommandThatGoesOn(t *testing.T) {
	for _, last := range []string{"primary", "copy"} {
		t.Run(last, func(t *testing.T) {
			v := newPatient(t, 3)
			left, lost, other := v.cast()
			if last == "copy" {
				left, lost = lost, left
			}
			v.crash(other, true)
			v.Run(10 * time.Second)
			v.crash(lost, true)
			v.Run(15 * time.Second)
			command := "holon volume promote default/data0 " + left.name + " --force"
			if !slices.ContainsFunc(left.problems(), func(p view.Problem) bool { return p.Command == command && p.CausedBy == "" }) {
				t.Errorf("no problem names %q: %+v", command, left.problems())
			}
			if err := v.promote(left, true); err != nil {
				t.Fatal(err)
			}
			v.commits(10*time.Second, left)
		})
	}
}

func TestAFloatingAddressLeavesAHolderThatCannotServe(t *testing.T) {
	for _, ill := range []illness{
		illnessNamed("a hung daemon"),
		illnessNamed("a dead disk"),
		{name: "no way to the other nodes", strike: func(n *Node) func() {
			n.w.net.isolate(n)
			return n.w.net.heal
		}},
	} {
		t.Run(ill.name, func(t *testing.T) {
			s := newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true, LAN: true})
			s.lan.fill(s.node(1), lanFloats[:1])
			s.Run(5 * time.Second)
			holders := func() []*lanHost {
				return slices.DeleteFunc(s.lan.each(), func(h *lanHost) bool { return !h.has(netip.MustParseAddr(lanFloats[0])) })
			}
			sick := holders()[0]
			s.sickness.strike(sick.node, ill)
			s.within(30*time.Second, "another node has it", func() bool { return len(holders()) == 1 && holders()[0] != sick })
			moves := s.lan.moves
			s.always(time.Minute, "it stays there", func() bool { return s.lan.moves == moves })
		})
	}
}

func TestEachRuleOfFreezingIsNeeded(t *testing.T) {
	for bug, play := range map[Bug]func(vault){
		NoFirstChance: func(v vault) { v.rebootSwitchSlowly(10 * time.Second) },
		HastyThaw: func(v vault) {
			primary, spare, _ := v.cast()
			v.net.isolate(primary)
			v.commits(10*time.Second, spare)
			v.net.filter = func(to *Node, frame []byte) bool { return to != primary || core.IsLiveness(frame) }
			v.net.heal()
			v.Run(3 * time.Second)
			v.net.filter = nil
			v.stands(time.Minute, primary, core.VolumeHealthy, "")
		},
	} {
		for _, planted := range []Bug{NoBug, bug} {
			v := vault{newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true, Bug: planted})}
			v.fill(quickDelay)
			v.replicated.key = database
			play(v)
			if planted == NoBug {
				continue
			}
			if !strings.Contains(strings.Join(v.bad, "\n"), bug.Rule()) {
				t.Errorf("%s is not caught: %v", bug, v.bad)
			}
			v.bad = nil
		}
	}
}
