package core

import (
	"time"

	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/agreement/leases"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/backup"
	"holon/node/core/internal/evict"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/report"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/run"
	"holon/node/core/internal/scale"
	"holon/node/core/internal/show"
	"holon/node/core/internal/snapshot"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/volume/move"
	"holon/node/core/internal/volume/replicated"
	"holon/node/core/internal/volume/trash"
	"holon/node/core/podspec"
	"holon/node/core/pressure"
)

// The types and values of the parts that callers of Step need. Each is explained where it is declared.

// Instant is a point on CLOCK_BOOTTIME in nanoseconds; wall time decides nothing.
type Instant = time.Duration

// What events carry.
type (
	Host   = step.Host
	Device = step.Device
	Spare  = pressure.Spare
	Gauge  = pressure.Gauge
	Used   = scale.Used
)

// What a Ready carries.
type (
	Envelope = step.Envelope
	Fact     = step.Fact

	Derived         = show.Derived
	PodRef          = show.PodRef
	Explanation     = show.Explanation
	SlotExplanation = show.SlotExplanation

	View       = report.View
	MemberView = report.MemberView
	QuorumView = votes.View
	VoterView  = votes.Voter
	Awaiting   = roster.Awaiting
	Double     = roster.Double
	Lacked     = storage.Lacked
	StrayCopy  = snapshot.StrayCopy

	Order        = run.Order
	OrderKind    = run.OrderKind
	Ending       = run.Ending
	SealedUse    = podspec.SealedUse
	AccountToken = podspec.AccountToken
	Target       = run.Target
	Probe        = run.Probe
	Guard        = fences.Guard
	Hook         = run.Hook
	Health       = step.Health
	Measure      = run.Measure
	Dirs         = run.Dirs
	BackupOrder  = backup.Order
	BackupHook   = backup.Hook
	BackupAnswer = backup.Answer
	CopyOrder    = snapshot.Order
	Relocation   = move.Order
	MovedVolume  = move.Volume
)

// What requests and their answers carry.
type (
	Token       = roster.Token
	Lease       = leases.Lease
	Unadmitted  = plan.Unadmitted
	KeptVolume  = storage.KeptVolume
	Fates       = plan.Fates
	Fate        = plan.Fate
	VolumeFate  = plan.VolumeFate
	Move        = evict.Move
	BudgetError = evict.BudgetError
	Rebinding   = storage.Rebinding
	Remaining   = run.Remaining
	Undeleted   = trash.Undeleted
	VolumeMove  = move.Status
	Promotion   = replicated.Promotion
	Converting  = move.Converting
)

// The kinds of order.
const (
	Ensure    = run.Ensure
	Restart   = run.Restart
	Stop      = run.Stop
	Kill      = run.Kill
	Update    = run.Update
	Discard   = run.Discard
	Provision = run.Provision
	Rename    = run.Rename
	Resize    = run.Resize
)

// StagedPrefix begins the name under which the target of a move stages a volume.
const StagedPrefix = move.StagedPrefix

// The phases of a VolumeMove.
const (
	MoveCopying   = move.Copying
	MoveStopping  = move.Stopping
	MoveFinishing = move.Finishing
	MoveDone      = move.Done
	MoveFailed    = move.Failed
)

// The kinds of Relocation.
const (
	SendVolumes   = move.Send
	ForgetMove    = move.Forget
	CommitVolume  = move.Commit
	UnstageVolume = move.Unstage
	RetireVolume  = move.Retire
	RemoveRetired = move.Remove
)

// A replicated volume in the View.
type (
	ReplicatedVolume = replicated.Volume
	VolumeImage      = replicated.Image
	VolumeHealth     = replicated.Health
)

// The values of VolumeHealth.
const (
	VolumeHealthy        = replicated.Healthy
	VolumeDegraded       = replicated.Degraded
	VolumeWaiting        = replicated.Waiting
	VolumeNeedsPromotion = replicated.NeedsPromotion
)

// The states of a KeptVolume.
const (
	VolumeBound    = storage.VolumeBound
	VolumeCopy     = storage.VolumeCopy
	VolumeUnused   = storage.VolumeUnused
	VolumeGoes     = storage.VolumeGoes
	VolumeDeleted  = storage.VolumeDeleted
	VolumeMoved    = storage.VolumeMoved
	VolumeAway     = storage.VolumeAway
	VolumeLost     = storage.VolumeLost
	VolumeGone     = storage.VolumeGone
	VolumeIncoming = move.Incoming
)

// The kinds of BackupOrder.
const (
	UploadBackup  = backup.Upload
	HooksBefore   = backup.RunBefore
	HooksAfter    = backup.RunAfter
	CaptureBackup = backup.Capture
	ThawPods      = backup.Thaw
	CommitBackup  = backup.Commit
	SaveObjects   = backup.SaveObjects
	ListBackups   = backup.List
	ForgetBackups = backup.Forget
	CloseBackup   = backup.Close
)

// The causes in a BackupAnswer.
const (
	FreezeTooSlow = backup.TooSlow
	CannotFreeze  = backup.CannotFreeze
	TargetFull    = backup.TargetFull
)

// The states of a Fate.
const (
	FateMoves   = plan.FateMoves
	FateWaits   = plan.FateWaits
	FateStays   = plan.FateStays
	FateStopped = plan.FateStopped
)

// Some states of a VolumeFate.
const (
	VolumeGoesOn    = plan.VolumeGoesOn
	VolumeFailsOver = plan.VolumeFailsOver
	VolumeStays     = plan.VolumeStays
)

// Reasons of a Fact and of a condition, and bounds of requests.
const (
	AddressGone       = run.AddressGone
	NodeShutdown      = report.NodeShutdown
	TokensMax         = roster.TokensMax
	RebalanceMovesMax = evict.RebalanceMovesMax
)

// Rule names a rule that a test can switch off.
type Rule = step.Rule

// The rules.
const (
	MajorityRule = step.MajorityRule
	SetRule      = step.SetRule
	StaleRule    = step.StaleRule
	IngestRule   = step.IngestRule
	OrphanRule   = step.OrphanRule
	ReplicaRule  = step.ReplicaRule
	CronRule     = step.CronRule
	ClaimRule    = step.ClaimRule
	HoldRule     = step.HoldRule
	ReleaseRule  = step.ReleaseRule
	ProofRule    = step.ProofRule
	SeenRule     = step.SeenRule
	ShortRule    = step.ShortRule
	PaceRule     = step.PaceRule
	ShunRule     = step.ShunRule
	CopyRule     = step.CopyRule
	LastRule     = step.LastRule
	DurableRule  = step.DurableRule
	NameRule     = step.NameRule
	WaitRule     = step.WaitRule
	DataRule     = step.DataRule
	RestoreRule  = step.RestoreRule
	PairRule     = step.PairRule
	UnseenRule   = step.UnseenRule
	GreaterRule  = step.GreaterRule
	AllotRule    = step.AllotRule
	GrantRule    = step.GrantRule
	SubnetRule   = step.SubnetRule
	ReplacedRule = step.ReplacedRule
	TurnRule     = step.TurnRule
	ThawRule     = step.ThawRule
	CommitRule   = step.CommitRule
	FutureRule   = step.FutureRule
	StopRule     = step.StopRule
	AwaitRule    = step.AwaitRule
	DropRule     = step.DropRule
	PinRule      = step.PinRule
	CurrentRule  = step.CurrentRule
	TermRule     = step.TermRule
	ForkRule     = step.ForkRule
	SpareRule    = step.SpareRule
	WaiverRule   = step.WaiverRule
	AttemptRule  = step.AttemptRule
	HostRule     = step.HostRule

	SickRule        = step.SickRule
	FreezeRule      = step.FreezeRule
	FirstChanceRule = step.FirstChanceRule
)
