package testnet

import (
	"strings"
	"testing"
)

// plantedSeeds bounds how many histories a planted bug may survive.
const plantedSeeds = 100

// plantedKinds are the kinds of history for bugs that the usual one seldom shows.
var plantedKinds = map[Bug]string{
	EagerHomes:   "long-splits", // homes are lost only after a while
	RunTwice:     "sets",
	TwoNames:     "crons",
	AllAtOnce:    "inits",
	NoHold:       "lives",
	NoRelease:    "lives",
	NoProof:      "lives",
	TakeUnseen:   "custom",
	StrayRuns:    "volumes-split",
	EvictEagerly: "pressure",
	EvictAll:     "pressure",
	TakeBack:     "pressure",
	DropUnseen:   "scales",
	HastyMoves:   "moves",
	MoveAll:      "moves",
	LoseCopies:   "snapshots",
	HastyCopies:  "snapshots",
	EmptyData:    "volumes",
	ForgetWaits:  "trash",
	SkipFill:     "restores",
	TwoWriters:   "written-split",
	TwoBearers:   "returns",
	HastyBackup:  "backups",
	StayFrozen:   "backups",
	TrustFuture:  "backups-split",
	MoveRunning:  "relocations",
	DropStaged:   "relocations",
	KeepAddress:  "lan",
	NoReferee:    "agreement",
	GuardInside:  "agreement",
	NoStartGate:  "agreement",
	StrictEpochs: "agreement",
	NoCopySync:   "replicated",
	NoMark:       "replicated",
	MissWrites:   "replicated",
	KeepName:     "replicated",
	KeepSubnet:   "services",
	ReuseIPs:     "services-split",
	DeafPath:     "services",
	ChooseAnew:   "services",
	KeepGrant:    "balancers",
	NoOrphanRule: "blackouts", // who dropped a workload buries what is left of it, if he lives
}

// plantedFirst is where to begin with a bug that few histories show: at one that has.
var plantedFirst = map[Bug]uint64{NoStartGate: 9, EmptyData: 11, KeepGrant: 7, NoOrphanRule: 174, NoRelease: 28, TwoWriters: 116}

// TestPlantedBugs shows that every rule is needed: each bug is caught, by the
// rule that is there for it, within a few histories.
func TestPlantedBugs(t *testing.T) {
	onceWithoutRace(t)
	for _, bug := range []Bug{
		SendFirst, AckFirst, ReuseCounters, DeafSync, KeepRuns, OpenDoor, EagerHomes, RunTwice, AllAtOnce, NoStalePath, NoIngestRule, NoOrphanRule, KeepReplica, TwoNames, StrayRuns, EvictEagerly, EvictAll, TakeBack, NoHold, NoRelease, NoProof, LoseCopies, HastyCopies, HastyMoves, MoveAll, EmptyData, TwoWriters, TwoBearers, DropUnseen,
		ForgetWaits, KeepAddress, KeepGrant, TakeUnseen,
		NoReferee, GuardInside, NoStartGate, StrictEpochs, NoCopySync, NoMark, MissWrites, KeepName,
		KeepSubnet, ReuseIPs, DeafPath, ChooseAnew, MoveRunning, DropStaged, SkipFill, HastyBackup, StayFrozen, TrustFuture,
	} {
		t.Run(string(bug), func(t *testing.T) {
			t.Parallel()
			first := max(1, plantedFirst[bug])
			for s := first; s < first+plantedSeeds; s++ {
				cfg, shape := historyOf(s, plantedKinds[bug])
				cfg.Bug = bug
				if bug == KeepRuns { // or what is kept exceeds the room first
					shape.Ops = 30
				}
				_, bad := Play(cfg, shape)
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
