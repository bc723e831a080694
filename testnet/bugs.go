package testnet

import (
	"holon/node/core"
	"holon/node/disk/mirror"
	"holon/p2p/quorum"
)

// Bug is a planted bug.
type Bug string

// The bugs that can be planted; each is caught by the rule named.
const (
	NoBug         Bug = ""
	SendFirst     Bug = "send-first"     // frames leave before the sync: Released
	AckFirst      Bug = "ack-first"      // acknowledges before the sync: Acked, Survived
	HastyReceipt  Bug = "hasty-receipt"  // confirms another's write before the sync: Confirmed
	ReuseCounters Bug = "reuse-counters" // forgets the reserved mark at boot: Issued
	DeafSync      Bug = "deaf-sync"      // ignores anti-entropy: Equal
	KeepRuns      Bug = "keep-runs"      // never stops a pod: ExactlyOnce, NothingLeaked
	OpenDoor      Bug = "open-door"      // admits runs beyond its room: Allocatable
	EagerHomes    Bug = "eager-homes"    // believes in a majority always: HomeMoves
	RunTwice      Bug = "run-twice"      // starts what others still run: auditStart
	AllAtOnce     Bug = "all-at-once"    // starts containers before their turn: Sequence
	// Each of these leaves out one rule of the accounting.
	NoStalePath  Bug = "no-stale-path"
	NoIngestRule Bug = "no-ingest-rule" // what is purged comes back: auditAccounts
	NoOrphanRule Bug = "no-orphan-rule"
	KeepReplica  Bug = "keep-replica"  // after its disk was lost or rolled back
	StrayRuns    Bug = "stray-runs"    // runs go on and start where their data is not: auditClaims, auditAway
	MoveRunning  Bug = "move-running"  // the last pass of a move does not wait for the pods to stop: cargo.commit
	DropStaged   Bug = "drop-staged"   // a staged volume does not wait for its binding: cargo.auditUnstage
	HastyBackup  Bug = "hasty-backup"  // a backup is reported before it is complete: archive.auditReports
	StayFrozen   Bug = "stay-frozen"   // a daemon that starts thaws nothing: archive.noneFrozen
	TrustFuture  Bug = "trust-future"  // backups from a clock that was ahead count as the newest: archive.auditForget
	TwoNames     Bug = "two-names"     // each node names the Job of a CronJob its own way: Crons
	NoHold       Bug = "no-hold"       // finalizers hold nothing: auditLife
	NoRelease    Bug = "no-release"    // a merge after which nothing holds an object releases nothing: Lives
	EvictEagerly Bug = "evict-eagerly" // takes memory for short always: auditEviction
	EvictAll     Bug = "evict-all"     // and does not wait for what one brings: auditEviction
	TakeBack     Bug = "take-back"     // starts again what it has evicted: auditShunned
	NoProof      Bug = "no-proof"      // an owner that is not here is taken for dead: auditLife
	LoseCopies   Bug = "lose-copies"   // a copy goes whose Snapshot is merely not here: auditCopyOrder
	TrustStarts  Bug = "trust-starts"  // whatever has started may be relied on: TestABadTemplateIsCaught
	TwoBearers   Bug = "two-bearers"   // who was replaced goes on: oneEach
	HastyMoves   Bug = "hasty-moves"   // a pod is ended for want of an address while there is none: auditAnew
	MoveAll      Bug = "move-all"      // and all pods of a workload at once: auditAnew
	HastyCopies  Bug = "hasty-copies"  // a copy is told of before it is durable: judgeTold
	DropUnseen   Bug = "drop-unseen"   // an autoscaler passes over pods of which nothing is known: auditRescale
	LesserWish   Bug = "lesser-wish"   // of two numbers of replicas the one written last counts: TestTheGreaterWishCounts
	ForgetWaits  Bug = "forget-waits"  // a restart ends the wait of a deleted volume: trash.auditDiscard
	EmptyData    Bug = "empty-data"    // a volume that got lost is made anew, empty: auditProvision
	SkipFill     Bug = "skip-fill"     // a claim that names a backup gets an empty volume: restores.auditStart
	TwoWriters   Bug = "two-writers"   // the pods of two claims go on with one written volume: auditAway
	KeepAddress  Bug = "keep-address"  // the holder of a floating address ignores another: lan.judge
	KeepSubnet   Bug = "keep-subnet"   // a member keeps the subnet of an older one: judgeSubnets
	ReuseIPs     Bug = "reuse-ips"     // a new pod gets the address of one that has just ended: connect
	DeafPath     Bug = "deaf-path"     // the data path keeps its first table: auditRoute
	KeepGrant    Bug = "keep-grant"    // a Service keeps the port of a floating address that an older one has: judgeBalancers
	ChooseAnew   Bug = "choose-anew"   // a Service gets the best address that is free now: auditClusterIPs
	// These are caught by guards.started and by the rivals. See p2p/quorum for those that leave out one of its rules.
	NoReferee     Bug = "no-referee"    // conditional writes stay local
	GuardInside   Bug = "guard-inside"  // the guard is a part of the daemon
	NoStartGate   Bug = "no-start-gate" // it is not asked when a container starts
	NoJoint       Bug = "no-joint"
	NoRestartWait Bug = "no-restart-wait"
	CountAfter    Bug = "count-after"
	AnyDisk       Bug = "any-disk"
	LateKill      Bug = "late-kill"
	NoCalm        Bug = "no-calm"
	StrictEpochs  Bug = "strict-epochs"
	AnyEpoch      Bug = "any-epoch"
	NoCarryWait   Bug = "no-carry-wait"
	NoWriteBack   Bug = "no-write-back"

	StayStranded Bug = "stay-stranded" // a replicated volume does not move to where its pod can run: ties.judge
	LoseReasons  Bug = "lose-reasons"  // the list of problems does not get the scheduler's reasons: greenIsTrue

	TakeUnseen Bug = "take-unseen" // a deleted definition takes along objects that its deleter never had: operators.audit
	// These leave out a rule of replicated volumes, and are caught by the chronicle.
	NoCopyWait   Bug = "no-copy-wait" // P1
	DropFirst    Bug = "drop-first"   // P2
	ListFirst    Bug = "list-first"   // P3
	AnyCopy      Bug = "any-copy"     // P4
	NoSeal       Bug = "no-seal"      // P5
	AnyTerm      Bug = "any-term"     // P6
	BreakWaiver  Bug = "break-waiver" // P7: a copy takes over from a term that it has waived
	HastyWaiver  Bug = "hasty-waiver" // P7: it waives while the voters may have let it take over
	NoCopySync   Bug = "no-copy-sync"
	NoMark       Bug = "no-mark"       // a copy catches up without saying so
	MissWrites   Bug = "miss-writes"   // those during a comparison
	KeepName     Bug = "keep-name"     // a forced promotion stays the same volume, so the diverged image is overwritten
	HastyDiscard Bug = "hasty-discard" // an image goes as soon as it is not listed

	// These are caught by the rules of sickness.
	KeepSick      Bug = "keep-sick"       // a node keeps a volume that it cannot serve
	NoFirstChance Bug = "no-first-chance" // a copy takes over as soon as the switch is back
	HastyThaw     Bug = "hasty-thaw"      // frozen pods go on as soon as the voters are in reach
)

// ablates is the core's rule that a bug switches off.
func (b Bug) ablates() core.Rule {
	return map[Bug]core.Rule{
		EagerHomes: core.MajorityRule, RunTwice: core.SetRule, NoStalePath: core.StaleRule, NoIngestRule: core.IngestRule,
		HastyBackup: core.CommitRule, StayFrozen: core.ThawRule, TrustFuture: core.FutureRule,
		MoveRunning: core.StopRule, DropStaged: core.AwaitRule,
		NoJoint: core.Rule(quorum.JointRule), NoRestartWait: core.Rule(quorum.RestartRule), CountAfter: core.Rule(quorum.CountRule),
		AnyDisk: core.Rule(quorum.DiskRule), LateKill: core.Rule(quorum.MarginRule), NoCalm: core.Rule(quorum.CalmRule), StrictEpochs: core.Rule(quorum.LearnRule),
		AnyEpoch: core.Rule(quorum.EpochRule), NoCarryWait: core.Rule(quorum.CarryRule), NoWriteBack: core.Rule(quorum.WriteBackRule),
		DropFirst: core.DropRule, ListFirst: core.PinRule, AnyCopy: core.CurrentRule, AnyTerm: core.TermRule, KeepName: core.ForkRule, HastyDiscard: core.SpareRule,
		BreakWaiver: core.WaiverRule, HastyWaiver: core.AttemptRule, StayStranded: core.HostRule,
		KeepSick: core.SickRule, NoFirstChance: core.FirstChanceRule, HastyThaw: core.FreezeRule,
		ForgetWaits:  core.WaitRule,
		KeepGrant:    core.GrantRule,
		NoOrphanRule: core.OrphanRule, KeepReplica: core.ReplicaRule, TwoNames: core.CronRule, StrayRuns: core.ClaimRule,
		SkipFill:     core.RestoreRule,
		EvictEagerly: core.ShortRule, EvictAll: core.PaceRule, TakeBack: core.ShunRule,
		DropUnseen: core.UnseenRule, LesserWish: core.GreaterRule,
		HastyMoves: core.ReplacedRule, MoveAll: core.TurnRule, ChooseAnew: core.AllotRule, KeepSubnet: core.SubnetRule,
		NoHold: core.HoldRule, NoRelease: core.ReleaseRule, NoProof: core.ProofRule, TakeUnseen: core.SeenRule, LoseCopies: core.CopyRule, HastyCopies: core.DurableRule, EmptyData: core.DataRule, TwoWriters: core.PairRule, TwoBearers: core.NameRule, TrustStarts: core.LastRule,
	}[b]
}

// ablatesStream is the rule of package mirror that a bug switches off.
func (b Bug) ablatesStream() mirror.Rule {
	return map[Bug]mirror.Rule{NoCopyWait: mirror.WaitRule, NoSeal: mirror.SealRule, NoCopySync: mirror.FlushRule, NoMark: mirror.MarkRule, MissWrites: mirror.TouchRule}[b]
}

// Rule is the beginning of what the rule that catches a bug says.
func (b Bug) Rule() string {
	return map[Bug]string{
		SendFirst: "before it was on its disk", AckFirst: "acknowledged", ReuseCounters: "twice", HastyReceipt: "confirmed a write",
		NoReferee: "two holders", GuardInside: "runs twice", NoStartGate: "runs twice", NoRestartWait: "runs twice", CountAfter: "runs twice",
		LateKill: "runs twice", NoCalm: "runs twice", StrictEpochs: "stuck", NoJoint: "two holders", AnyDisk: "runs twice",
		AnyEpoch: "two holders", NoCarryWait: "runs twice", NoWriteBack: "two holders",
		NoCopyWait: "(D1)", DropFirst: "(D1)", ListFirst: "(D1)", AnyCopy: "(D1)", NoSeal: "(D5)", AnyTerm: "(D2)", NoCopySync: "(D1)",
		NoMark: "(D3)", MissWrites: "(D1)", KeepName: "(D1)", HastyDiscard: "(D5)", BreakWaiver: "(D1)", HastyWaiver: "(D1)",
		KeepSick: "(H1)", NoFirstChance: "(H2)", HastyThaw: "(H3)",
		StayStranded: "get its data there", LoseReasons: "lists no problem",
		DeafSync:     "differs between",
		EvictEagerly: "MiB left", EvictAll: "after another pod", TakeBack: "that it has evicted",
		TwoBearers: "was replaced", DropUnseen: "does not know what some",
		EmptyData:   "though its data was there once",
		TwoWriters:  "data is elsewhere",
		HastyBackup: "(D6)", StayFrozen: "(D7)", TrustFuture: "dated in the future",
		MoveRunning: "(D4)", DropStaged: "(D5)",
		ForgetWaits: "after its claim was deleted (D5)",
		KeepGrant:   "is granted",
		SkipFill:    "in place of its backup",
		LoseCopies:  "which nobody has deleted", HastyCopies: "before it is on its disk",
		HastyMoves: "has no address", MoveAll: "does not run again yet",
		KeepAddress: "the holders of",
		KeepSubnet:  "the same subnet", ReuseIPs: "not behind the Service",
		DeafPath: "does not find", ChooseAnew: "no Event tells of a collision",
		NoHold: "holds", NoRelease: "nothing holds", NoProof: "may be alive", TakeUnseen: "nobody has given up",
		NoStalePath: "", NoIngestRule: "takes in again", KeepReplica: "", NoOrphanRule: "is not here", TwoNames: "several Jobs", StrayRuns: "data is elsewhere", KeepRuns: "eventually: slot", OpenDoor: "with room for", EagerHomes: "moved the home", RunTwice: "in sight, says that it has it", AllAtOnce: "has begun before",
	}[b]
}
