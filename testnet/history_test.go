package testnet

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	seed      = flag.Uint64("seed", 0, "play only this history, and print what it did")
	histories = flag.Int("histories", enough, "how many histories to play")
	ops       = flag.Int("ops", 200, "client operations per history")
	first     = flag.Uint64("first", 1, "seed of the first history")
	planted   = flag.String("bug", "", "the bug to plant in the history of -seed")
	kind      = flag.String("kind", "", "what is worse than usual: see kinds in history_test.go")
)

// kinds of history: the usual one, and those in which one thing is worse.
var kinds = map[string]func(*Config, *Shape){
	"":           func(*Config, *Shape) {},
	"partitions": func(_ *Config, s *Shape) { s.Odds = 2 },
	"blackouts":  func(_ *Config, s *Shape) { s.Blackouts, s.Odds, s.Tears = true, 2, 2 },
	"two-nodes":  func(c *Config, _ *Shape) { c.Nodes = 2 },
	"dead-sleep": func(_ *Config, s *Shape) { s.Outage = 40 * time.Second },
	"lossy":      func(c *Config, _ *Shape) { c.Loss, c.Duplicate = 0.2, 0.1 },
	"slow": func(c *Config, s *Shape) {
		c.DelayMax, c.SyncMax, s.Every = 150*time.Millisecond, 200*time.Millisecond, 300*time.Millisecond
	},
	"policies":          func(_ *Config, s *Shape) { s.Policies, s.Every = true, 250*time.Millisecond }, // rebalancing moves what has lasted
	"standbys":          func(_ *Config, s *Shape) { s.Standbys = true },
	"sets":              func(_ *Config, s *Shape) { s.Sets = true },
	"sets-and-policies": func(_ *Config, s *Shape) { s.Sets, s.Policies = true, true },
	"sets-split":        func(_ *Config, s *Shape) { s.Sets, s.Odds = true, 2 },
	"long-splits":       func(_ *Config, s *Shape) { s.Every, s.Odds = 500*time.Millisecond, 12 },
	"jobs":              func(_ *Config, s *Shape) { s.Jobs, s.Calm = true, time.Minute },
	"probes":            func(_ *Config, s *Shape) { s.Probes, s.Calm = true, time.Minute },
	"inits":             func(_ *Config, s *Shape) { s.Inits, s.Jobs, s.Calm = true, true, time.Minute },
	"pressure": func(_ *Config, s *Shape) {
		s.Pressure, s.Policies, s.Jobs, s.Ops, s.Every, s.Calm = true, true, true, s.Ops/2, time.Second, time.Minute
	},
	"busy":        func(c *Config, _ *Shape) { c.Busy, c.Services = 30*time.Millisecond, c.Seed%2 == 0 },
	"large":       func(c *Config, s *Shape) { c.Nodes, c.Busy, s.Ops = c.Nodes+9, 10*time.Millisecond, s.Ops/2 },
	"moves":       func(c *Config, _ *Shape) { c.Moves = true },
	"moves-split": func(c *Config, s *Shape) { c.Moves, s.Odds = true, 2 },
	"replicas":    func(_ *Config, s *Shape) { s.Replicas = true },
	"scales": func(_ *Config, s *Shape) {
		s.Scales, s.Ops, s.Every, s.Calm = true, s.Ops/2, 2*time.Second, 2*time.Minute
	},
	"services": func(c *Config, s *Shape) { // faults last for longer than the detection time
		c.Services, s.Probes, s.Every, s.Odds, s.Calm = true, true, 500*time.Millisecond, 8, time.Minute
	},
	"balancers":      func(c *Config, s *Shape) { c.Services, c.LAN, s.Balancers, s.Odds = true, true, true, 2 },
	"services-split": func(c *Config, s *Shape) { c.Services, s.Odds = true, 2 },
	"lan":            func(c *Config, s *Shape) { c.LAN, s.Every, s.Odds, s.Calm = true, 500*time.Millisecond, 4, time.Minute },
	"handovers":      func(_ *Config, s *Shape) { s.Handovers, s.Every = true, 500*time.Millisecond },
	"lives":          func(_ *Config, s *Shape) { s.Lives = true },
	"custom":         func(_ *Config, s *Shape) { s.Custom, s.Lives, s.Blackouts, s.Odds = true, true, true, 4 },
	"volumes":        func(_ *Config, s *Shape) { s.Volumes = true },
	"returns": func(_ *Config, s *Shape) {
		s.Returns, s.Volumes, s.Every = true, true, 250*time.Millisecond
	},
	"written":       func(_ *Config, s *Shape) { s.Volumes, s.Written = true, true },
	"written-split": func(_ *Config, s *Shape) { s.Volumes, s.Written, s.Odds = true, true, 2 },
	"volumes-split": func(_ *Config, s *Shape) { s.Volumes, s.Odds = true, 2 },
	"relocations":   func(_ *Config, s *Shape) { s.Volumes, s.Relocations, s.Every = true, true, 300*time.Millisecond },
	"relocations-split": func(_ *Config, s *Shape) {
		s.Volumes, s.Relocations, s.Every, s.Odds = true, true, 300*time.Millisecond, 3
	},
	"trash": func(_ *Config, s *Shape) { s.Volumes, s.Trash, s.Every = true, true, 300*time.Millisecond },
	"trash-split": func(_ *Config, s *Shape) {
		s.Volumes, s.Trash, s.Relocations, s.Every, s.Odds = true, true, true, 300*time.Millisecond, 3
	},
	"restores": func(_ *Config, s *Shape) { s.Volumes, s.Restores, s.Every = true, true, 300*time.Millisecond },
	"restores-split": func(_ *Config, s *Shape) {
		s.Volumes, s.Restores, s.Relocations, s.Every, s.Odds = true, true, true, 300*time.Millisecond, 3
	},
	"backups": func(_ *Config, s *Shape) { s.Volumes, s.Backups, s.Every = true, true, 400*time.Millisecond },
	"backups-split": func(_ *Config, s *Shape) {
		s.Volumes, s.Backups, s.Relocations, s.Every, s.Odds = true, true, true, 400*time.Millisecond, 4
	},
	"snapshots":       func(_ *Config, s *Shape) { s.Snapshots, s.Calm = true, 50*time.Second },
	"snapshots-split": func(_ *Config, s *Shape) { s.Snapshots, s.Calm, s.Odds = true, 50*time.Second, 2 },
	"agreement": func(c *Config, s *Shape) {
		c.Votes, c.Nodes, s.Ops, s.Every, s.Odds = true, []int{3, 3, 4, 2, 3, 5, 3}[c.Seed%7], s.Ops/2, 600*time.Millisecond, 4
	},
	"replicated": func(c *Config, s *Shape) {
		c.Votes, c.Disks, c.Nodes, s.Ops, s.Every, s.Odds = true, true, []int{3, 3, 4, 2, 3, 3, 3}[c.Seed%7], s.Ops/4, 700*time.Millisecond, 3
	},
	"crons": func(_ *Config, s *Shape) {
		s.Crons, s.Ops, s.Every, s.Calm = true, s.Ops/2, 3*time.Second, 3*time.Minute
	},
}

// historyOf draws a world from its seed and the kind asked for.
func historyOf(seed uint64, kind string) (Config, Shape) {
	cfg := Config{
		Seed: seed, Nodes: 3 + int(seed%5),
		Loss: float64(seed%4) * 0.02, Duplicate: float64(seed%3) * 0.02,
		DelayMax: time.Duration(1+seed%20) * time.Millisecond, SyncMax: time.Duration(1+seed%10) * time.Millisecond,
		LostAfter: time.Duration(3+seed%9) * time.Second, FloorEvery: time.Duration(500+500*(seed%4)) * time.Millisecond,
	}
	shape := Shape{Ops: *ops, Every: 100 * time.Millisecond, Calm: 30 * time.Second}
	kinds[kind](&cfg, &shape)
	return cfg, shape
}

// TestHistories plays seeded histories on both cores of the machine and prints
// what they did. A failure names its seed.
func TestHistories(t *testing.T) {
	if *seed != 0 {
		cfg, shape := historyOf(*seed, *kind)
		cfg.Bug = Bug(*planted)
		w, bad := Play(cfg, shape)
		t.Logf("seed %d: %+v trace %x", *seed, w.Counts, w.Trace())
		t.Logf("%s\n%s%s", strings.Join(w.Log(), "\n"), w.Dump(), w.table())
		for _, b := range bad {
			t.Error(b)
		}
		return
	}
	var (
		mu    sync.Mutex
		total Counts
		group sync.WaitGroup
		seeds = make(chan uint64)
	)
	for range goruntime.GOMAXPROCS(0) {
		group.Go(func() {
			for s := range seeds {
				w, bad := Play(historyOf(s, *kind))
				mu.Lock()
				total.Add(w.Counts)
				if len(bad) > 0 {
					t.Errorf("seed %d: %d violations, the first: %s\n%s", s, len(bad), bad[0], keepLog(t, w, s))
				}
				mu.Unlock()
			}
		})
	}
	count := historiesMax()
	for s := range count {
		seeds <- *first + uint64(s)
	}
	close(seeds)
	group.Wait()
	fmt.Printf("histories: %d from seed %d, %+v\n", count, *first, total)
	if zeros := total.Zeros(); count >= enough && *kind == "" && len(zeros) > 0 {
		t.Errorf("in %d histories there was never any of %v: these rules were not put to the test", count, zeros)
	}
}

// onceWithoutRace leaves a test to the second of the two runs of make test-long: a history
// is one goroutine, and ten times slower under the race detector.
func onceWithoutRace(t *testing.T) {
	t.Helper()
	if raceEnabled {
		t.Skip("too slow under the race detector, and one goroutine each: make test plays it without")
	}
}

// long is whether there is time (make test-long).
var long = os.Getenv("HOLON_TEST_LONG") != ""

// seedsMin is how many seeds of each kind are always played.
const seedsMin = 3

// playKinds plays the first histories of each kind, and fails unless their counts show that what the test is about
// has happened. It plays all the seeds if there is time, and otherwise stops as soon as it has happened.
func playKinds(t *testing.T, seeds uint64, happened func(Counts) bool, kinds ...string) {
	onceWithoutRace(t)
	t.Parallel()
	var total Counts
	for s := uint64(1); s <= seeds; s++ {
		for _, kind := range kinds {
			t.Run(fmt.Sprint(kind, s), func(t *testing.T) {
				w, bad := Play(historyOf(s, kind))
				total.Add(w.Counts)
				if len(bad) > 0 {
					t.Errorf("%d violations, the first: %s", len(bad), bad[0])
				}
			})
		}
		if !long && s >= seedsMin && happened(total) {
			return
		}
	}
	if !happened(total) {
		t.Errorf("something never happened: %+v", total)
	}
}

// policiesPlayed is how many histories TestWorkloadsWithPolicies plays at most: each of what it
// is about happens in some of them.
const policiesPlayed = 100

// TestWorkloadsWithPolicies plays histories in which workloads say how they want to be
// treated, nodes expel pods, and people evict and rebalance.
func TestWorkloadsWithPolicies(t *testing.T) {
	playKinds(t, policiesPlayed, func(c Counts) bool {
		return c.Taints > 0 && c.Halts > 0 && c.Evictions > 0 && c.Rebalanced > 0
	}, "policies")
}

// TestStandbysInHistories plays histories in which Deployments ask for warm standbys, and stop asking.
func TestStandbysInHistories(t *testing.T) {
	playKinds(t, 30, func(c Counts) bool { return c.Standbys > 0 && c.StandInStarts > 0 && c.HandBacks > 0 }, "standbys")
}

// TestCustomKindsInHistories plays histories in which both sides of splits edit custom objects, change their definition and delete it.
func TestCustomKindsInHistories(t *testing.T) {
	playKinds(t, 30, func(c Counts) bool {
		return c.Defined > 0 && c.CustomDeleted > 0 && c.CustomTold > 0 && c.Collected > 0
	}, "custom")
}

// jobsPlayed is how many histories TestJobsInHistories plays at most.
const jobsPlayed = 30

// TestJobsInHistories plays histories in which Jobs come, end and go.
func TestJobsInHistories(t *testing.T) {
	playKinds(t, jobsPlayed, func(c Counts) bool {
		return c.JobsDone > 0 && c.JobsFailed > 0
	}, "jobs")
}

// probesPlayed is how many histories TestProbesInHistories plays at most.
const probesPlayed = 30

// TestProbesInHistories plays histories in which containers fail their probes for a while.
func TestProbesInHistories(t *testing.T) {
	playKinds(t, probesPlayed, func(c Counts) bool {
		return c.ProbesFailed > 0 && c.ProbeKills > 0
	}, "probes")
}

// initsPlayed is how many histories TestInitsInHistories plays at most.
const initsPlayed = 20

// TestInitsInHistories plays histories in which pods begin and end in an order.
func TestInitsInHistories(t *testing.T) {
	playKinds(t, initsPlayed, func(c Counts) bool {
		return c.InitsRun > 0 && c.Hooks > 0 && c.ProbesFailed > 0 && c.JobsDone > 0 && c.PowerCuts > 0
	}, "inits")
}

// volumesPlayed is how many histories TestVolumesInHistories plays at most, of each kind.
const volumesPlayed = 12

// TestVolumesInHistories plays histories in which pods have claims, and people give data
// up and delete it.
func TestVolumesInHistories(t *testing.T) {
	playKinds(t, volumesPlayed, func(c Counts) bool {
		return c.WrittenUsed > 0 && c.VolumesContested > 0 && c.VolumesFreed > 0 && c.ClaimStarts > 0 && c.RunsAway > 0 && c.Abandoned > 0 && c.VolumesRemoved > 0 && c.VolumesUnused > 0 && c.DataLost > 0
	}, "volumes", "volumes-split", "written", "written-split")
}

// relocationsPlayed is how many histories TestRelocationsInHistories plays at most, of each kind.
const relocationsPlayed = 8

// TestRelocationsInHistories plays histories in which people move the data of claims.
func TestRelocationsInHistories(t *testing.T) {
	playKinds(t, relocationsPlayed, func(c Counts) bool {
		return c.VolumesMoved > 0 && c.Abandoned > 0 && c.PowerCuts > 0
	}, "relocations", "relocations-split")
}

// trashPlayed is how many histories TestTrashInHistories plays at most, of each kind.
const trashPlayed = 12

// TestTrashInHistories plays histories in which the volumes of deleted claims wait, and people undelete them.
func TestTrashInHistories(t *testing.T) {
	playKinds(t, trashPlayed, func(c Counts) bool {
		return c.Undeleted > 0 && c.WaitsEnded > 0 && c.WaitsCut > 0 && c.PowerCuts > 0 && c.ClocksSet > 0
	}, "trash", "trash-split")
}

// restoresPlayed is how many histories TestRestoresInHistories plays at most, of each kind.
const restoresPlayed = 8

// TestRestoresInHistories plays histories in which people restore claims, in place and as new ones.
func TestRestoresInHistories(t *testing.T) {
	playKinds(t, restoresPlayed, func(c Counts) bool {
		return c.VolumesRestored > 0 && c.VolumesUnused > 0 && c.PowerCuts > 0
	}, "restores", "restores-split")
}

// backupsPlayed is how many histories TestBackupsInHistories plays at most, of each kind.
const backupsPlayed = 12

// TestBackupsInHistories plays histories in which claims are backed up, and daemons are killed meanwhile.
func TestBackupsInHistories(t *testing.T) {
	playKinds(t, backupsPlayed, func(c Counts) bool {
		return c.BackupsMade > 0 && c.BackupsForgotten > 0 && c.BackupHooks > 0 && c.Freezes > 0 && c.Thaws > 0
	}, "backups", "backups-split")
}

// snapshotsPlayed is how many histories TestSnapshotsInHistories plays at most, of each kind.
const snapshotsPlayed = 10

// TestSnapshotsInHistories plays histories in which nodes are asked to keep copies, and people
// delete what asks for them.
func TestSnapshotsInHistories(t *testing.T) {
	playKinds(t, snapshotsPlayed, func(c Counts) bool {
		return c.CopiesWritten > 0 && c.CopiesRemoved > 0 && c.CopiesRefused > 0 && c.PowerCuts > 0 && c.DiskLosts > 0
	}, "snapshots", "snapshots-split")
}

// cronsPlayed is how many histories TestCronJobsInHistories plays at most.
const cronsPlayed = 20

// TestCronJobsInHistories plays histories in which clocks are wrong and CronJobs go by
// them.
func TestCronJobsInHistories(t *testing.T) {
	playKinds(t, cronsPlayed, func(c Counts) bool {
		return c.CronRuns > 0 && c.CronsTimed > 0 && c.ClocksSet > 0 && c.JobsDone > 0
	}, "crons")
}

// movesPlayed is how many histories TestMovesInHistories plays at most, of each kind.
const movesPlayed = 10

// TestMovesInHistories plays histories in which hosts lose their addresses and get others,
// and the pods there have no other one.
func TestMovesInHistories(t *testing.T) {
	playKinds(t, movesPlayed, func(c Counts) bool {
		return c.Readdressed > 0 && c.MadeAnew > 0
	}, "moves", "moves-split")
}

// servicesPlayed is how many histories TestServicesInHistories plays at most, of each kind.
const servicesPlayed = 6

// TestServicesInHistories plays histories in which Services come, change and go while clients connect to them.
func TestServicesInHistories(t *testing.T) {
	playKinds(t, servicesPlayed, func(c Counts) bool {
		return c.Connections > 0 && c.Unattended > 0 && c.Found > 0 && c.Collisions > 0 && c.SubnetsMoved > 0
	}, "services", "services-split")
}

// lanPlayed is how many histories TestFloatingAddressesInHistories plays at most.
const lanPlayed = 20

// TestFloatingAddressesInHistories plays histories in which the LAN and the mesh fail apart from each other.
func TestFloatingAddressesInHistories(t *testing.T) {
	playKinds(t, lanPlayed, func(c Counts) bool { return c.AddressesTaken > 0 && c.Handovers > 0 }, "lan")
}

// livesPlayed is how many histories TestLivesInHistories plays at most.
const livesPlayed = 40

// TestLivesInHistories plays histories in which objects have finalizers and owners.
func TestLivesInHistories(t *testing.T) {
	playKinds(t, livesPlayed, func(c Counts) bool {
		return c.Released > 0 && c.Collected > 0
	}, "lives")
}

// pressurePlayed is how many histories TestPressureInHistories plays at most.
const pressurePlayed = 20

// TestPressureInHistories plays histories in which hosts have no memory left for a while,
// one of them until the end, and pods write more than they may.
func TestPressureInHistories(t *testing.T) {
	playKinds(t, pressurePlayed, func(c Counts) bool {
		return c.Squeezes > 0 && c.Pressed > 0 && c.PressedPods > 0 && c.Filled > 0 && c.JobsDone > 0
	}, "pressure")
}

// enough is how many histories must have seen everything that can happen.
const enough = 100

// historiesMax bounds the histories under the race detector, which is ten times
// as slow; the full number is played without it.
func historiesMax() int {
	if raceEnabled {
		return min(*histories, 8)
	}
	return *histories
}

// keepLog writes down what broke a rule, and says how to play it again.
func keepLog(t *testing.T, w *World, seed uint64) string {
	name := filepath.Join(os.TempDir(), fmt.Sprintf("holon-history-%s%d.log", *kind, seed))
	text := strings.Join(append(w.Log(), w.Violations()...), "\n")
	if err := os.WriteFile(name, []byte(text+"\n"), 0o600); err != nil {
		t.Log(err)
	}
	return fmt.Sprintf("log: %s; again: go test ./testnet -run TestHistories -v -seed=%d -kind=%s -ops=%d", name, seed, *kind, *ops)
}
