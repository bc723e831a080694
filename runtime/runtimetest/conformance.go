package runtimetest

import (
	"slices"
	"testing"
)

// Conformance runs the suite. fixture is called once for each subtest; what
// it needs to tear down it registers with t.Cleanup.
func Conformance(t *testing.T, fixture func(t *testing.T) Fixture) {
	runCases(t, slices.Concat(cases, freezerCases), fixture)
}

// FreezerConformance runs only the part of the suite that is about runtime.Freezer.
func FreezerConformance(t *testing.T, fixture func(t *testing.T) Fixture) {
	runCases(t, freezerCases, fixture)
}

func runCases(t *testing.T, cases []subtest, fixture func(t *testing.T) Fixture) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			f := fixture(t)
			if f.Simulated && c.real {
				t.Skip("not for a simulated host: this needs a real shell")
			}
			c.run(newHarness(t, f))
		})
	}
}

// A subtest that is real needs a real shell, files or a terminal.
type subtest struct {
	name string
	real bool
	run  func(*harness)
}

var freezerCases = []subtest{
	{"FreezeOutlivesDaemon", false, testFreezeOutlivesDaemon},
	{"FreezeEndsWithStop", false, testStopThaws},
	{"ThawLater", false, testThawLater},
	{"FreezeStopsAllProcesses", true, testFreezeStopsWriters},
	{"SuspensionLasts", true, testSuspensionLasts},
	{"SuspendedPodsDieFrozen", true, testSuspendedPodsDieFrozen},
}

var cases = []subtest{
	{"Info", false, testInfo},
	{"EnsureTwiceStartsOnce", false, testEnsureTwice},
	{"PodsListsAll", false, testPodsListsAll},
	{"EnsureGrows", false, testEnsureGrows},
	{"Standby", true, testStandby},
	{"EnsureGrowsAfterCrash", false, testEnsureGrowsAfterCrash},
	{"EnvOrderExpansionPodIP", false, testEnv},
	{"HostName", false, testHostName},
	{"ArgsAndWorkingDir", true, testArgsAndWorkingDir},
	{"ExitCodes", false, testExitCodes},
	{"CommandNotFound", false, testCommandNotFound},
	{"AttemptsAndPreviousLogs", false, testAttempts},
	{"LastEnd", false, testLastEnd},
	{"MessageOfTheEnd", true, testMessage},
	{"MessageFromLog", true, testMessageFromLog},
	{"StopGraceful", false, testStopGraceful},
	{"StopForced", false, testStopForced},
	{"StopIdempotent", false, testStopIdempotent},
	{"StopContainer", false, testStopContainer},
	{"AdoptAfterClose", false, testAdoptAfterClose},
	{"AdoptAfterCrash", false, testAdoptAfterCrash},
	{"KilledBehindOurBack", false, testKilledBehindOurBack},
	{"NotFound", false, testNotFound},
	{"PortTaken", false, testPortTaken},
	{"ManyAtOnce", false, testManyAtOnce},
	{"ChangesFires", false, testChanges},
	{"CloseLeavesPodsAndNoGoroutine", false, testClose},

	{"GuardsIsTrue", false, testGuardsIsTrue},
	{"GuardGate", true, testGuardGate},
	{"GuardDeadline", true, testGuardDeadline},
	{"GuardKilled", true, testGuardKilled},

	{"UsageOfRunning", false, testUsage},
	{"UsageOfMemory", true, testUsageMemory},
	{"DirSize", false, testDirSize},
	{"DirSizeOfFiles", true, testDirSizeOfFiles},

	{"ContainersShareNetwork", true, testSharedNetwork},
	{"PodAnswersOnItsAddress", true, testPodAnswers},
	{"Dial", false, testDial},
	{"HostNetwork", false, testHostNetwork},
	{"HostNetworkPorts", true, testHostNetworkPorts},
	{"HostSpaces", true, testHostSpaces},

	{"LogTailSinceTimestamps", true, testLogSelection},
	{"LogFollow", true, testLogFollow},
	{"LogStreamsAndLongLines", true, testLogLongLines},
	{"LogRotation", true, testLogRotation},

	{"ExecExitCode", true, testExecExitCode},
	{"ExecStreams", true, testExecStreams},
	{"ExecSeesContainer", true, testExecContext},
	{"ExecTTY", true, testExecTTY},
	{"ExecKeys", true, testExecKeys},
	{"ExecSize", true, testExecSize},
	{"ExecCancelKills", true, testExecCancel},

	{"AttachOutput", true, testAttachOutput},
	{"AttachRefuses", false, testAttachRefuses},
	{"AttachInput", true, testAttachInput},
	{"AttachTTY", true, testAttachTTY},

	{"SecurityUser", true, testSecurityUser},
	{"SecurityNonRoot", true, testSecurityNonRoot},
	{"SecurityWithEachVolume", true, testIdentitiesAndVolumes},
	{"SecurityPrivateDirectories", true, testPrivateDirectories},
	{"OOMScore", true, testOOMScore},

	{"VolumeFiles", true, testVolumeFiles},
	{"VolumeFilesChange", true, testFilesChange},
	{"VolumeFilesUnderMounts", true, testFilesUnderMounts},
	{"VolumeFilesInTheWay", true, testFilesInTheWay},
	{"VolumeHostPath", true, testVolumeHostPath},
	{"VolumeMemory", true, testVolumeMemory},
	{"VolumeReadOnly", true, testVolumeReadOnly},
	{"VolumeEmptyShared", true, testVolumeShared},
	{"VolumeSurvivesRestart", true, testVolumeSurvivesRestart},
	{"VolumeKept", true, testVolumeKept},
	{"VolumeListAndRemove", false, testVolumeListAndRemove},
}
