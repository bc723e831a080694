package testnet

import (
	"reflect"

	"holon/node/core"
)

// Counts are what happened in a history; a rule that was never put to the test
// proves nothing.
type Counts struct {
	Ops, Acked, Refused                                                         int // of clients
	Crashes, PowerCuts, Partitions, Heals, DiskLosts                            int // faults
	Lost, Duplicated, Pauses, Kills, RuntimeDowns                               int
	Restartings, Drains, RecordDrains                                           int // goodbyes for a while
	Returned                                                                    int // machines that had been replaced
	MemberEvictions, Forgotten                                                  int // members, the latter after the storm
	Orphaned                                                                    int // clusters in which nobody is left who counted
	Taints, Halts, Evictions, Rebalanced                                        int // where workloads have policies
	Relabels, OrderedStarts, SetTwice                                           int // where there are StatefulSets and DaemonSets
	JobsDone, JobsFailed                                                        int // after the calm
	ProbesFailed, ProbeKills                                                    int // where containers have probes
	Hooks, InitsRun                                                             int // where pods have init containers
	ClaimStarts, RunsAway, Abandoned                                            int // where there are claims
	VolumesRemoved, VolumesUnused, DataLost                                     int
	Terms, Flushes, CatchUps, Failovers, HandedOver, VolumesForked, EngineKills int // of replicated volumes
	VolumesMoved                                                                int
	Undeleted, WaitsEnded, WaitsCut                                             int // where deleted volumes wait
	VolumesRestored                                                             int
	BackupsMade, BackupsForgotten, BackupHooks                                  int // where there are backups
	Freezes, Thaws                                                              int
	WrittenUsed, VolumesContested, VolumesFreed                                 int // where people write volumes
	Squeezes, Pressed, PressedPods, Filled                                      int // where memory or room for files is short
	CopiesWritten, CopiesRemoved, CopiesRefused                                 int // where there are Snapshots
	CronRuns, CronsTimed, ClocksSet                                             int // where there are CronJobs
	Rescales, ScaledDown, ScalesJudged                                          int // where there are autoscalers
	Readdressed, MadeAnew                                                       int // hosts; pods for that
	Connections, Unattended                                                     int // to Services; those made while the daemon was down
	Regranted, Shared                                                           int // Services that got another floating address; those that ended up sharing one
	Found, Collisions                                                           int // ready pods in reach; addresses given to two Services
	AddressesTaken, Handovers                                                   int // of floating addresses
	SubnetsMoved                                                                int // after a collision
	Ended, Released, Collected                                                  int // deleted; finalizers taken; deleted with their owners
	Defined, CustomDeleted, CustomTold                                          int // writes of a definition; its objects that ended; warnings about them
	ChangedHands                                                                int // pods that were released or adopted
	FencedStarts, Fenced, Recoveries                                            int // pods that started under a lease, and that their guards ended
	RacesWon, RacesLost                                                         int // conditional writes
	Torn                                                                        int // crashes between a drop and what follows from it
	Unsynced                                                                    int // batches that a crash took before they were durable
	Conflicts                                                                   int // registers written on both sides
	Takes, Drops, Compactions                                                   int // acknowledged
	Pulls, Repairs                                                              int // chunks of records sent; those that brought news
	StandIns, StandInStarts, HandBacks, HomeMoves, Standbys                     int
	Surges, Rejections, Orphans                                                 int
	Restarts, BackOffs                                                          int // of containers, at once and after a wait
	RollbacksSeen, RollbacksUnseen                                              int // disks put back, noticed at boot or not
	Late                                                                        int // frames that came seconds after they were sent
	Core                                                                        core.Counters
	Steps                                                                       int
}

// Add sums two counts.
func (c *Counts) Add(o Counts) {
	add(reflect.ValueOf(c).Elem(), reflect.ValueOf(o), 1)
}

func add(sum, more reflect.Value, sign int64) {
	for i := range sum.NumField() {
		if f := sum.Field(i); f.Kind() == reflect.Struct {
			add(f, more.Field(i), sign)
		} else {
			f.SetInt(f.Int() + sign*more.Field(i).Int())
		}
	}
}

// accounts counts what a core's counters say beyond what they said before.
func (c *Counts) accounts(now, before core.Counters) {
	if now == before {
		return
	}
	sum := reflect.ValueOf(&c.Core).Elem()
	add(sum, reflect.ValueOf(now), 1)
	add(sum, reflect.ValueOf(before), -1)
}

// rare are shown by stories, and by the histories of kind policies: nodes that keep the rules forge nothing and flood
// nobody, and what the fingerprints find is what all else has missed.
var rare = map[string]bool{
	"FencedStarts": true, "Fenced": true, "Recoveries": true, "RacesWon": true, "RacesLost": true,
	"Terms": true, "Flushes": true, "CatchUps": true, "Failovers": true, "HandedOver": true, "VolumesForked": true, "EngineKills": true,
	"ChangedHands": true, "Defined": true, "CustomDeleted": true, "CustomTold": true,
	"Standbys": true, "Undeleted": true, "WaitsEnded": true, "WaitsCut": true,
	"BackupsMade": true, "BackupsForgotten": true, "BackupHooks": true, "Freezes": true, "Thaws": true,
	"Connections": true, "Unattended": true, "Found": true, "Collisions": true, "Regranted": true, "Shared": true, "SubnetsMoved": true, "AddressesTaken": true, "Handovers": true,
	"Rescales": true, "ScaledDown": true, "ScalesJudged": true, "Readdressed": true, "MadeAnew": true, "Squeezes": true, "Pressed": true, "PressedPods": true, "Filled": true, "Released": true, "Collected": true, "ClaimStarts": true, "RunsAway": true, "Abandoned": true, "VolumesRemoved": true, "VolumesMoved": true, "VolumesRestored": true, "WrittenUsed": true, "VolumesContested": true, "VolumesFreed": true, "VolumesUnused": true, "DataLost": true, "Returned": true, "CopiesWritten": true, "CopiesRemoved": true, "CopiesRefused": true, "Orphaned": true, "ProbesFailed": true, "ProbeKills": true, "Hooks": true, "InitsRun": true, "JobsDone": true, "JobsFailed": true, "CronRuns": true, "CronsTimed": true, "ClocksSet": true, "Relabels": true, "OrderedStarts": true, "SetTwice": true, "Taints": true, "Halts": true, "Evictions": true, "Rebalanced": true, "Poisoned": true, "Limited": true, "Divergences": true, "Repaired": true, "SentBack": true,
}

// Zeros names what never happened.
func (c *Counts) Zeros() []string { return zeros(reflect.ValueOf(c).Elem()) }

func zeros(v reflect.Value) (names []string) {
	for i := range v.NumField() {
		name := v.Type().Field(i).Name
		switch f := v.Field(i); {
		case f.Kind() == reflect.Struct:
			names = append(names, zeros(f)...)
		case f.Int() == 0 && !rare[name]:
			names = append(names, name)
		}
	}
	return names
}

// fact counts what a core says of itself.
func (c *Counts) fact(f core.Fact) {
	switch f.Reason {
	case "PodCIDRReallocated":
		c.SubnetsMoved++
	case "VolumeFailedOver":
		c.Failovers++
	case "VolumeMoved":
		c.HandedOver++
	case "OrphanRemoved":
		c.Orphans++
	case "OutOfcpu", "OutOfmemory", "OutOfpods":
		c.Rejections++
	}
}
