package testnet

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/testnet/testenv"
)

// plantedSeeds bounds how many histories a planted bug may survive.
const plantedSeeds = 100

// plantedIn names the features with which histories show each bug. The others are staged: see traps, ambushes and raids.
var plantedIn = map[Bug]string{
	SendFirst:     "basics",
	AckFirst:      "basics",
	HastyReceipt:  "basics",
	ReuseCounters: "basics",
	DeafSync:      "basics",
	KeepRuns:      "basics",
	OpenDoor:      "basics",
	NoStalePath:   "basics",
	NoIngestRule:  "basics",
	KeepReplica:   "basics",
	EagerHomes:    "long-splits", // homes are lost only after a while
	RunTwice:      "sets",
	TwoNames:      "crons",
	AllAtOnce:     "inits",
	NoHold:        "lives",
	NoProof:       "lives",
	TakeUnseen:    "custom",
	StrayRuns:     "volumes,partitions",
	EvictEagerly:  "pressure",
	EvictAll:      "pressure",
	TakeBack:      "pressure",
	DropUnseen:    "scales",
	HastyMoves:    "moves",
	MoveAll:       "moves",
	LoseCopies:    "snapshots",
	HastyCopies:   "snapshots",
	ForgetWaits:   "trash",
	SkipFill:      "restores",
	TwoBearers:    "returns",
	HastyBackup:   "backups",
	StayFrozen:    "backups",
	TrustFuture:   "backups,partitions",
	MoveRunning:   "relocations",
	DropStaged:    "relocations",
	KeepAddress:   "lan",
	NoReferee:     "agreement",
	StrictEpochs:  "agreement",
	NoCopySync:    "replicated",
	NoMark:        "replicated",
	MissWrites:    "replicated",
	KeepName:      "replicated",
	KeepSick:      "sickness",
	StayStranded:  "ties",
	LoseReasons:   "ties",
	KeepSubnet:    "services",
	ReuseIPs:      "services,partitions",
	DeafPath:      "services",
	ChooseAnew:    "services",
}

// TestPlantedBugs shows that every rule is needed: each bug is caught, by the
// rule that is there for it, within a few histories.
func TestPlantedBugs(t *testing.T) {
	testenv.Need(t, testenv.Time, testenv.FullSpeed)
	for _, bug := range slices.Sorted(maps.Keys(plantedIn)) {
		t.Run(string(bug), func(t *testing.T) {
			t.Parallel()
			for s := uint64(1); s <= plantedSeeds; s++ {
				h := historyOf(t, s, plantedIn[bug])
				h.Bug = bug
				if h.Disks { // few moments show these bugs, so no fault or operation is spent on anything else
					h.features = slices.DeleteFunc(h.features, func(f *feature) bool { return f == &basicsFeature })
				}
				if bug == KeepRuns { // or what is kept exceeds the room first
					h.ops = 30
				}
				bad := h.play().Violations()
				for _, b := range bad {
					if strings.Contains(b, bug.Rule()) {
						t.Logf("seed %d: %s", s, b)
						return
					}
				}
				if len(bad) > 0 {
					t.Logf("seed %d is caught by another rule: %s", s, bad[0])
				}
			}
			t.Errorf("%d histories do not show this bug to the rule %q", plantedSeeds, bug.Rule())
		})
	}
}

// traps show the bugs that only one history in dozens does, to the same rules.
var traps = map[Bug]struct {
	cfg  Config
	play func(s *stage)
}{
	TwoWriters: {Config{Nodes: 5}, func(s *stage) { // both sides of a split bind one volume
		s.written.put(s.node(1), state.MakeKey(state.Volumes, "", "disk"), 2, "")
		s.Run(time.Second)
		s.split([]int{1, 2}, []int{3, 4, 5})
		s.Run(5 * time.Second)
		s.claimAndUse(s.node(1), "m0")
		s.claimAndUse(s.node(3), "m1")
		s.net.heal()
		s.Run(2 * awayMax)
	}},
	EmptyData: {Config{Nodes: 3}, func(s *stage) { // a volume gets lost between two of its pods
		s.claimAndUse(s.node(1), "v0")
		home := s.named(claimed(s.node(1), "v0").Node)
		s.node(1).remove(state.MakeKey(state.Pods, "default", "v0"))
		s.Run(5 * time.Second)
		home.host.Burn()
		s.Run(time.Second)
		s.claimAndUse(s.node(2), "v0")
	}},
	NoRelease: {Config{Nodes: 3}, func(s *stage) { // each side of a split takes one of two finalizers
		key := configMap("held")
		s.put(s.node(1), key, map[string]any{"metadata": map[string]any{"finalizers": []any{"sim.io/f0", "sim.io/f1"}}})
		s.node(1).remove(key)
		s.Run(time.Second)
		s.split([]int{1}, []int{2, 3})
		s.lives.take(s.node(1), key, s.node(1).seen[key].Live(), "sim.io/f0")
		s.lives.take(s.node(2), key, s.node(2).seen[key].Live(), "sim.io/f1")
		s.Run(5 * time.Second)
		s.net.heal()
		s.Run(20 * time.Second)
		s.lives.judge()
	}},
	KeepGrant: {Config{Nodes: 4, LAN: true, Services: true}, func(s *stage) { // both sides of a split grant one port of one address
		s.lan.fill(s.node(1), lanFloats[:1])
		s.Run(time.Second)
		s.split([]int{1, 2}, []int{3, 4})
		s.Run(5 * time.Second)
		for i, n := range []*Node{s.node(1), s.node(3)} {
			s.put(n, balancerKeys[i], map[string]any{"spec": map[string]any{
				"type": "LoadBalancer", "ports": []any{map[string]any{"port": int64(8080), "protocol": "TCP"}},
			}})
		}
		s.Run(5 * time.Second)
		s.net.heal()
		s.Run(30 * time.Second)
		s.balancers.judge()
	}},
	GuardInside: {Config{Nodes: 3, Votes: true}, func(s *stage) { // the daemon of the holder stays down
		s.agreement.putOnce(s.node(1), "once0")
		s.Run(3 * time.Second)
		s.crash(s.holder(), false)
		s.Run(3 * simTerm)
	}},
	NoStartGate: {Config{Nodes: 3, Votes: true}, func(s *stage) { // a runtime gets to an order when another node has the lease
		s.agreement.putOnce(s.node(1), "once0")
		s.Run(3 * time.Second)
		late := s.holder()
		run := late.host.Statuses(s.now)[0].ID
		spec := late.specs[run]
		s.net.isolate(late)
		s.Run(3 * simTerm)
		late.carryOut(core.Order{Kind: core.Ensure, Run: run, Spec: &spec, Fence: fenceOf(&spec)})
	}},
}

// claimAndUse makes a claim and a pod that has it, and gives them time to start.
func (s *stage) claimAndUse(n *Node, name string) {
	s.volumes.putClaim(n, state.MakeKey(state.Claims, "default", name))
	s.put(n, state.MakeKey(state.Pods, "default", name), map[string]any{"spec": claiming(name)})
	s.Run(5 * time.Second)
}

func TestTrapsCatchTheirBugs(t *testing.T) {
	for bug, trap := range traps {
		for _, planted := range []Bug{NoBug, bug} {
			cfg := trap.cfg
			cfg.Seed, cfg.DelayMax, cfg.SyncMax, cfg.Bug = 7, 2*time.Millisecond, 2*time.Millisecond, planted
			s := &stage{t: t, World: New(cfg)}
			s.Run(5 * time.Second)
			trap.play(s)
			bad := s.Violations()
			if caught := slices.ContainsFunc(bad, func(b string) bool { return strings.Contains(b, bug.Rule()) }); planted == NoBug && len(bad) > 0 || planted == bug && !caught {
				t.Errorf("the trap for %s finds %q with the bug %q", bug, bad, planted)
			}
		}
	}
}
