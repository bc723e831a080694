package suites

import (
	"fmt"
	"slices"
	"strings"
)

// All is the table of suites. CONTRIBUTING.md says when each tier runs.
var All = slices.Concat(inTier(Gate, gate), inTier(Second, second), inTier(Third, third), inTier(Third, longHistories()))

// Product lists the paths of what is shipped.
const Product = "cmd crdt examples internal node p2p packaging runtime scheduler go.mod"

const (
	live     = "testnet/live"
	software = "testnet/live/real"

	aboutNodes    = Product + " testnet/testenv "
	aboutLive     = aboutNodes + "testnet/live/*.go testnet/live/testdata testnet/live/hosts "
	aboutWorld    = "crdt node/core node/disk/mirror node/internal/monitor/problems p2p scheduler testnet/*.go testnet/check testnet/story testnet/testdata"
	aboutCommands = "cmd/holon/compose cmd/holon/internal/operation cmd/holon/internal/apps internal/intent internal/power internal/ship node/internal/apps/resume node/internal/volume/hostdata"
	aboutReplicas = "node/disk node/core/internal/volume/replicated node/internal/volume/replicated"
	aboutHealth   = aboutReplicas + " node/internal/shell/health node/internal/lib/pulse node/network/float runtime/internal/freezer"

	machine   = "needs deps "
	nodes     = machine + "build web "
	images    = nodes + "bin/_real "
	liveNeeds = nodes + "released bin/kubectl "
	realNeeds = images + "released bin/holon-next bin/_avahi bin/kubectl "

	// These take as long as the rest of their package.
	onHosts    = "TestHosts TestHostsBehindRouters TestBadDaysOfAHost"
	oneCluster = "-parallel=1"
	withRclone = "PATH=$PATH:$BIN/_rclone/bin"
)

// The gate is the same on every run. What does not fit into its half hour leaves from the end.
var gate = Table{
	{Name: "first", Make: "test"},
	{Name: "lint", Make: "lint"},
	{Name: "mixes", Tests: []Tests{{Packages: "testnet", Run: "TestHistories", Flags: "-v", Computes: true}}},
	{Name: "core.readme", Shares: true, Needs: images, Tests: []Tests{{Packages: software, Run: "TestTheREADMELeadsFromAComposeFileToProof"}}},
	{Name: "core.cuts", Shares: true, Needs: nodes, Tests: []Tests{{Packages: software, Run: "TestSQLiteKeepsEveryCommitThroughPowerCuts"}}},
	{Name: "core.update", Shares: true, Needs: nodes + "last-release", Tests: []Tests{
		{Packages: live, Run: "TestWhatReleasesWroteOpensWhole TestPodsRunOnThroughAnUpdate/6b16eacf", Flags: oneCluster},
	}},
	{Name: "core.split", Shares: true, Needs: nodes, Tests: []Tests{{Packages: live, Run: "TestPartitionAndHeal", Flags: oneCluster}}},
	{Name: "core.fencing", Shares: true, Needs: nodes, Tests: []Tests{{Packages: software, Run: "TestAFencedPodNeverRunsTwice"}}},
	{Name: "core.podman", Shares: true, Needs: machine, Tests: []Tests{{Packages: "runtime/podman", Run: "TestConformance"}}},
	{Name: "core.kubectl", Shares: true, Needs: nodes + "bin/kubectl", Tests: []Tests{{Packages: "testnet/kube", Run: "TestKubectl/n1/kubectl_workloads"}}},
	{Name: "core.console", Make: "console-units"},
}

// The second tier runs side by side on purpose: that load has shown faults of holon. The longest suites come first.
var second = Table{
	{Name: "world", Shares: true, About: aboutWorld, Tests: []Tests{{Packages: "testnet", Flags: "-first=$SEED -timeout=12h", Computes: true}}},
	{Name: "live", Shares: true, About: aboutLive + "docs/guides testnet/manual", Needs: liveNeeds, Tests: []Tests{{Packages: live, Rest: true}}},
	{Name: "race", Shares: true, About: aboutNodes, Needs: nodes, Tests: []Tests{{Packages: "...", Where: raced, Race: true, Flags: "-p=2"}}},
	{Name: "hosts", Shares: true, About: aboutLive + "testnet/story", Needs: liveNeeds, Tests: []Tests{{Packages: live, Run: onHosts}}},
	{Name: "kube", Shares: true, About: aboutNodes + "testnet/kube", Needs: nodes + "clients", Tests: []Tests{{Packages: "testnet/kube/..."}}},
	{Name: "console", Shares: true, About: aboutNodes + "testnet/console", Needs: nodes + "console-needs", Make: "console-units console-browser"},
	{Name: "real", Shares: true, About: aboutNodes + "testnet/live/real testnet/live/hosts testnet/live/conformance", Needs: realNeeds, Tests: []Tests{
		{Packages: software}, liveHelpers,
	}},
	{Name: "modules", Shares: true, About: aboutNodes + "testnet/clients testnet/bench testnet/upstream testnet/differential", Needs: nodes + "clients", Tests: modules},
	{Name: "plain", Shares: true, About: aboutNodes, Needs: nodes, Tests: []Tests{{Packages: "...", Where: unraced}, withoutPodman}},
	{Name: "pure", Shares: true, About: Product, Tests: []Tests{{Packages: "...", Where: pure}}},
	{Name: "arm-builds", About: Product, Make: "arm-builds"},
}

var (
	modules       = []Tests{{Packages: "testnet/clients/...", Flags: "-v"}, {Packages: "testnet/bench/..."}, {Packages: "testnet/upstream"}, {Packages: "testnet/differential"}}
	liveHelpers   = Tests{Packages: "testnet/live/hosts testnet/live/conformance"}
	withoutPodman = Tests{Packages: "runtime/podman", Tags: "none"}
)

var third = Table{
	{Name: "cuts.postgresql", About: aboutReplicas, Needs: images, Tests: []Tests{
		{Packages: software, Run: "TestPostgreSQLKeepsEveryCommit", Env: "HOLON_TEST_CUTS=${CUTS:-100} HOLON_TEST_SEED=$SEED", Flags: "-v -timeout=0"},
	}},
	{Name: "cuts.bad-days", About: aboutReplicas, Needs: images + "released", Tests: named(software, "TestBadDaysOfAReplicatedVolume")},
	{Name: "sick.parts", About: aboutHealth, Needs: images, Tests: named(software, "TestSickMachines")},
	{Name: "sick.switch", About: aboutHealth, Needs: images, Tests: named(software, "TestOutagesOfTheSwitchRestartNothing")},
	{Name: "sick.daemon", About: "cmd/holon/daemon", Needs: images + "year-needs", Tests: named(software, "TestSystemdRestartsADaemonThatHangs")},
	{Name: "commands.cut", About: aboutCommands, Needs: nodes + "bin/kubectl bin/_docker", Tests: []Tests{
		{Packages: software, Run: "TestNoCommandLosesData", Env: "HOLON_TEST_SEED=$SEED", Flags: "-v -parallel=4 -timeout=0"},
	}},
	{Name: "commands.struck", About: aboutCommands, Needs: images, Tests: []Tests{
		{Packages: software, Run: "TestPostgreSQLOutlivesStruckCommands", Env: "HOLON_TEST_SEED=$SEED", Flags: "-v -timeout=0"},
	}},
	{Name: "checkout", About: aboutCommands, Needs: nodes + "last-release bin/_docker", Tests: []Tests{
		{Packages: software, Run: "TestACheckoutStaysItsOwnersFromDockerAndBack TestOneUpBringsACheckoutOf040ToPlainFiles", Flags: "-v -timeout=0"},
	}},
	{Name: "volumes.restic", About: "node/internal/backup", Needs: machine + "bin/_rclone", Tests: []Tests{
		{Packages: "node/internal/backup/target node/internal/backup/restic/...", Env: withRclone, Flags: "-v"},
	}},
	{Name: "volumes.backups", About: "node/internal/backup node/core/internal/backup", Needs: images + "bin/_rclone", Tests: []Tests{
		{Packages: live, Run: "TestBackup.* TestDaemonKilledDuringAFreeze", Env: withRclone, Flags: "-v"},
	}},
	{Name: "volumes.moves", About: "node/internal/volume node/core/internal/volume/move", Needs: images, Tests: []Tests{
		{Packages: "node/internal/volume/tree", Flags: "-rapid.checks=5000"}, {Packages: software, Run: "TestPostgreSQLMovesUnderLoad", Flags: "-v"},
	}},
	{Name: "answers", About: "node/internal/agreement", Needs: nodes, Tests: named(software, "TestAnAnsweredWriteOutlivesItsNode")},
	{Name: "fencing", About: "node/core/internal/agreement p2p/quorum runtime/guard", Needs: nodes, Tests: []Tests{
		{Packages: software, Run: "TestAFencedPodNeverRunsTwice", Env: "HOLON_TEST_FAULTS=${FAULTS:-100}", Flags: "-v -timeout=0"},
	}},
	{Name: "year", About: "cmd/holon/daemon cmd/holon/internal/nodes", Needs: images + "year-needs", Tests: named(software, "TestAYearOfPlannedStops")},
	{Name: "verdicts", About: "node/internal/apps", Needs: nodes, Tests: append(named("testnet", "TestTheVerdictIsTrue.*"), named(software, "TestTheVerdictIsTrue.*")...)},
	{Name: "sites", About: "node/internal/sites", Needs: images, Tests: named(software, "TestASiteLivesWithoutItsHub")},
	{Name: "prometheus", About: "node/internal/monitor/metrics", Needs: images + "bin/_prometheus", Tests: named(software, "TestPrometheus.*")},
	{Name: "operators", About: "node/api node/internal/kube", Needs: images + "bin/kubectl bin/helm bin/_operators bin/patroni.tar", Tests: named(software, "Test.*Operator.*")},
	{Name: "differential", About: "node/api", Needs: "needs build bin/_kubernetes", Tests: []Tests{
		{Packages: "testnet/differential", Flags: "-kubernetes=$BIN/_kubernetes/bin -record=${RECORD:-0}"},
	}},
	{Name: "conformance", About: "node/api", Make: "conformance", Runs: "testnet/live/conformance/suite"},
	{Name: "scale", About: "p2p node/core/replica", Needs: nodes + "released", Tests: []Tests{
		{Packages: live, Run: "TestManyNodes TestALargeClusterIsUpdated", Env: "HOLON_TEST_NODES=${NODES:-100}", Flags: "-v"},
	}},
	{Name: "soak", About: "node/*.go p2p", Needs: nodes, Tests: []Tests{{Packages: live, Run: "TestSoak", Env: "HOLON_TEST_SOAK=${SOAK:-60m}", Flags: "-v -timeout=0"}}},

	{Name: "install", About: "packaging cmd/holon/daemon testnet/install", Needs: "install-needs", Tests: []Tests{
		{Packages: "testnet/install", Tags: "install", Rest: true, Flags: "-v ${INSTALL_FLAGS:-}"},
	}},
	{Name: "arm", About: "packaging", Needs: "arm-needs", Tests: []Tests{{Packages: "testnet/install", Tags: "install", Run: "TestARM"}}, Make: "arm-units"},
	{Name: "machines", About: "packaging runtime/podman", Needs: "machines-needs", Tests: onStockMachines("TestTwoMachines", "")},
	{Name: "stock-testnet", About: "cmd/holon/testnet runtime/podman", Needs: "machines-needs web", Tests: onStockMachines("TestATestnetRunsContainers", "")},
	{Name: "crossed", About: "node/disk", Needs: "crossed-needs", Tests: onStockMachines("TestCrossedVolumes", "-timeout=0 -crossed=${CROSSED:-20m}")},
	{Name: "podman5", About: "runtime/podman", Make: "test-podman5"},
	{Name: "bare", About: "testnet/testenv", Make: "test-bare"},

	{Name: "fuzz.node", About: "node/core/internal/frame node/ingress", Tests: []Tests{{Packages: "node/...", Fuzz: true}}},
	{Name: "fuzz.others", About: "crdt p2p", Tests: []Tests{{Packages: "...", Where: outside("node"), Fuzz: true}}},

	// The second tier again, with more rounds and with the tests that it skips.
	{Name: "more.race-node", About: "node/network", Needs: nodes + "bin/_rclone", Tests: []Tests{
		{Packages: "node/...", Where: outside("node/internal/backup/restic"), Race: true, Env: withRclone, Flags: "-p=2"},
	}},
	{Name: "more.race-others", About: "crdt p2p runtime", Needs: nodes, Tests: []Tests{{Packages: "...", Where: outside("node", live), Race: true, Flags: "-p=2"}}},
	{Name: "more.plain", About: "node/disk", Needs: nodes, Tests: []Tests{{Packages: "...", Where: unraced}, {Packages: "...", Where: pure}, withoutPodman}},
	{Name: "more.world", About: "testnet/*.go", Tests: []Tests{{Packages: "testnet", Rest: true, Computes: true}}},
	{Name: "more.hosts", About: "node/network", Needs: liveNeeds, Tests: []Tests{{Packages: live, Run: onHosts}}},
	{Name: "more.live-a-to-e", About: "cmd/holon/compose", Needs: liveNeeds, Tests: []Tests{{Packages: live, Rest: true, Run: "Test[A-E].*"}}},
	{Name: "more.live-others", About: "node/internal/gitops node/internal/security", Needs: liveNeeds, Tests: []Tests{{Packages: live, Rest: true, Skip: "Test[A-E].*"}}},
	{Name: "more.real", About: "node/internal/traffic", Needs: realNeeds, Tests: []Tests{{Packages: software, Rest: true}, liveHelpers}},
	{Name: "more.kube", About: "node/api", Needs: nodes + "clients", Tests: []Tests{{Packages: "testnet/kube/..."}}},
	{Name: "more.modules", About: "node/acme node/core/internal/agreement", Needs: nodes + "clients", Tests: modules},
}

// longHistories cuts 10,000 histories into ranges of seeds. A change of the core makes one range owed, and the others come round by age.
func longHistories() (ranges Table) {
	for i := range 20 {
		ranges = append(ranges, Suite{Name: fmt.Sprint("histories.", i+1), Tests: []Tests{
			{Packages: "testnet", Run: "TestHistories", Flags: fmt.Sprintf("-v -histories=500 -first=${SEED}%04d", i*500), Computes: true},
		}})
	}
	ranges[0].About = aboutWorld
	return ranges
}

func inTier(tier Tier, suites Table) Table {
	for i := range suites {
		suites[i].Tier = tier
	}
	return suites
}

// named shows what the tests log, since long ones report their rounds and figures that way.
func named(packages, run string) []Tests { return []Tests{{Packages: packages, Run: run, Flags: "-v"}} }

func onStockMachines(run, flags string) []Tests {
	return []Tests{{Packages: "testnet/machines", Tags: "machines", Run: run, Flags: "-v " + flags}}
}

func outside(folders ...string) func(*Package) bool {
	return func(p *Package) bool {
		return !slices.ContainsFunc(folders, func(folder string) bool { return within(p.Dir, folder) })
	}
}

// pure packages start no goroutine, whatever the interfaces do whose types they use. testnet/internal/tidy holds them to that.
func pure(p *Package) bool {
	return slices.Contains(strings.Fields("crdt crdt/seal crdt/snapshot p2p/cert p2p/quorum p2p/swim node/disk/mirror node/api/rbac"), p.Dir) ||
		!outside("crdt/state", "scheduler", "node/core")(p) && p.Dir != "crdt/state/schema/gen"
}

// ordinary packages have no suite of their own.
func ordinary(p *Package) bool { return !pure(p) && p.Dir != "testnet" && !within(p.Dir, live) }

func raced(p *Package) bool   { return ordinary(p) && p.raceable }
func unraced(p *Package) bool { return ordinary(p) && (!p.raceable || p.fullSpeed) }
