package step

import "holon/node/core/replica"

// Rule names a rule that a test can switch off.
type Rule string

// The rules. MajorityRule: homes move only in a view that holds more than half of the
// counted members.
//
// StaleRule: whoever is behind a peer's floor asks what was deleted before it
// claims that peer's context. IngestRule: an object that is not here though the
// context has its birth is not taken in. OrphanRule: what is left of a workload
// whose birth the context has is buried. ReplicaRule: a database that was lost or
// rolled back gets another replica ID.
const (
	MajorityRule Rule = "majority"
	SetRule      Rule = "set" // a slot of a StatefulSet waits until nobody in sight has it
	StaleRule    Rule = replica.StaleRule
	IngestRule   Rule = replica.IngestRule
	OrphanRule   Rule = "orphan"
	ReplicaRule  Rule = replica.ReplicaRule
	CronRule     Rule = "cron"     // the name of a CronJob's Job follows from when it is due
	ClaimRule    Rule = "claim"    // a run ends where the data of its claims is not
	HoldRule     Rule = "hold"     // an object with finalizers is only marked
	ReleaseRule  Rule = "release"  // what is marked and nothing holds is deleted, whoever finds it
	ProofRule    Rule = "proof"    // an owner is gone if its tombstone was here
	SeenRule     Rule = "seen"     // a definition takes along only the objects that its deleter knew
	ShortRule    Rule = "short"    // memory is short only if a sample says so
	PaceRule     Rule = "pace"     // one eviction, then a pause
	ShunRule     Rule = "shun"     // what was evicted is not taken back while the pressure lasts
	CopyRule     Rule = "copy"     // a copy of a Snapshot goes once that is known to be deleted
	LastRule     Rule = "last"     // a run counts once its start has lasted
	DurableRule  Rule = "durable"  // a copy is told of once it is durable
	NameRule     Rule = "name"     // whose name is another's stops
	WaitRule     Rule = "wait"     // the wait of a deleted volume goes on after a restart
	DataRule     Rule = "data"     // a claim's volume that is not there any more is not made anew
	RestoreRule  Rule = "restore"  // the volume of a claim that names a backup is filled from it
	PairRule     Rule = "pair"     // a run ends whose written volume is another claim's
	UnseenRule   Rule = "unseen"   // an autoscaler takes no pod for idle of which nothing is known
	GreaterRule  Rule = "greater"  // of the replicas that autoscalers on two sides chose the greater number counts
	AllotRule    Rule = "allot"    // a Service keeps the address that it was given
	GrantRule    Rule = "grant"    // of two Services with one port of a floating address the younger gives it up
	SubnetRule   Rule = "subnet"   // of two members with one subnet the younger claims another
	ReplacedRule Rule = "replaced" // an address is gone once there is another one in its place
	TurnRule     Rule = "turn"     // of a workload one pod at a time is made for another address
	ThawRule     Rule = "thaw"     // a daemon that starts thaws what the one before left frozen
	CommitRule   Rule = "commit"   // a backup is reported once it is complete at its target
	FutureRule   Rule = "future"   // backups that are dated in the future do not push out the others
	StopRule     Rule = "stop"     // the last pass of a move waits until the pods have stopped
	AwaitRule    Rule = "await"    // a staged volume waits for its binding
	DropRule     Rule = "drop"     // P2 of package replicated
	PinRule      Rule = "pin"      // P3
	CurrentRule  Rule = "current"  // P4
	TermRule     Rule = "term"     // P6
	WaiverRule   Rule = "waiver"   // P7: a copy keeps its waiver
	AttemptRule  Rule = "attempt"  // P7: and gives none while it asks the voters
	HostRule     Rule = "host"     // a replicated volume moves to where its pods can run
	ForkRule     Rule = "fork"     // a forced promotion begins another volume
	SpareRule    Rule = "spare"    // an image that is no copy any more stays until its volume is healthy

	SickRule        Rule = "sick"         // a node gives up the volumes that it cannot serve
	FreezeRule      Rule = "freeze"       // frozen pods go on only once nobody can have taken over
	FirstChanceRule Rule = "first-chance" // after a common outage, copies wait for their primary
)
