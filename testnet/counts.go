package testnet

import (
	"reflect"
	"slices"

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
	SickParts, SickPrimaries, Hiccups, CutOffFreezes, CutOffThaws               int
	ReplicatedBackups, ReplicatedRestores                                       int // where they meet other features
	ReplicatedUndeleted, ReplicatedConnections                                  int
	Hindered, Islands                                                           int // databases that had to run although some node was closed to them; sites without an uplink
	Outages                                                                     int // applications that were found down, and had to be listed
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
	NodesUpdated, DefaultsAdopted                                               int // in older clusters
	Receipts                                                                    int // for confirmed writes
	Excused                                                                     Excuses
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

// fact counts what a core says of itself.
func (c *Counts) fact(f core.Fact) {
	switch f.Reason {
	case "PodCIDRReallocated":
		c.SubnetsMoved++
	case "VolumeFailedOver":
		c.Failovers++
	case "VolumeFrozen":
		c.CutOffFreezes++
	case "VolumeThawed":
		c.CutOffThaws++
	case "VolumeMoved":
		c.HandedOver++
	case "OrphanRemoved":
		c.Orphans++
	case "OutOfcpu", "OutOfmemory", "OutOfpods":
		c.Rejections++
	}
}

// zeros picks the names of the counts that have not risen. They may be those of Core, too.
func (c *Counts) zeros(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		count := reflect.ValueOf(c).Elem().FieldByName(name)
		if !count.IsValid() {
			count = reflect.ValueOf(c.Core).FieldByName(name)
		}
		return count.Int() > 0
	})
}

// disksLost counts the faults that take back what a node had synced.
func (c *Counts) disksLost() int { return c.DiskLosts + c.RollbacksSeen + c.RollbacksUnseen }
