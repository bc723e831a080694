package api

import (
	"context"
	"time"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// Release 0.1.0 had the following in package api.

// Deprecated: use the same names in holon/crdt/state.
const (
	Budgets             = state.Budgets
	Claims              = state.Claims
	ClusterRoleBindings = state.ClusterRoleBindings
	ClusterRoles        = state.ClusterRoles
	ConfigMaps          = state.ConfigMaps
	CronJobs            = state.CronJobs
	DaemonSets          = state.DaemonSets
	Deployments         = state.Deployments
	Jobs                = state.Jobs
	Namespaces          = state.Namespaces
	Nodes               = state.Nodes
	Pods                = state.Pods
	PriorityClasses     = state.PriorityClasses
	ReplicaSets         = state.ReplicaSets
	Revocations         = state.Revocations
	RoleBindings        = state.RoleBindings
	Roles               = state.Roles
	Secrets             = state.Secrets
	ServiceAccounts     = state.ServiceAccounts
	Services            = state.Services
	Snapshots           = state.Snapshots
	StatefulSets        = state.StatefulSets
	StorageClasses      = state.StorageClasses
	Volumes             = state.Volumes
)

// Deprecated: use state.Events.
const EventsOf = state.Events

// Deprecated: use the same names in holon/node/api/kinds.
type (
	Conflict       = kinds.Conflict
	ConflictList   = kinds.ConflictList
	ConflictSpec   = kinds.ConflictSpec
	Snapshot       = kinds.Snapshot
	SnapshotCopy   = kinds.SnapshotCopy
	SnapshotSpec   = kinds.SnapshotSpec
	SnapshotStatus = kinds.SnapshotStatus
	Version        = kinds.Version
)

// Deprecated: use the same names in holon/node/api/cache.
type (
	Cache      = cache.Cache
	Change     = cache.Change
	ChangeType = cache.ChangeType
	Compact    = cache.Compact
	Decoded    = cache.Decoded
	Key        = cache.Key
	Object     = cache.Object
	Page       = cache.Page
	Place      = cache.Place
	Query      = cache.Query
	Source     = cache.Source
	Versioned  = cache.Versioned
	Watcher    = cache.Watcher
)

// Deprecated: use the same names in holon/node/api/cache.
const (
	Added    = cache.Added
	Modified = cache.Modified
	Deleted  = cache.Deleted
)

// Deprecated: use the same names in holon/node/api/cache.
var (
	ErrGone = cache.ErrGone
	ErrSlow = cache.ErrSlow
)

// Deprecated: use cache.New.
func NewCache(tag uint32, start uint64, reserve func(until uint64) error) *Cache {
	return cache.New(tag, start, reserve)
}

// Deprecated: use the same names in holon/node/api/access.
type (
	Access              = access.Access
	AccountToken        = access.AccountToken
	AccountTokenRequest = access.AccountTokenRequest
	Actor               = access.Actor
	Bound               = access.Bound
	BoundName           = access.BoundName
	CA                  = access.CA
	Credential          = access.Credential
	CredentialRequest   = access.CredentialRequest
	Endpoint            = access.Endpoint
	Issuer              = access.Issuer
	Revocation          = access.Revocation
	RevocationSpec      = access.RevocationSpec
)

// Deprecated: use the same names in holon/node/api/access.
const (
	AdminGroup = access.AdminGroup
	AdminUser  = access.AdminUser
)

// Deprecated: use access.Owner.
var Owner = access.Owner

// Deprecated: use access.New.
func NewAccess(c *Cache, now func() (time.Time, bool)) *Access { return access.New(c, now) }

// Deprecated: use access.NewCA.
func NewCA(cluster string) (*CA, error) { return access.NewCA(cluster) }

// Deprecated: use access.LoadCA.
func LoadCA(certPEM, keyPEM []byte) (*CA, error) { return access.LoadCA(certPEM, keyPEM) }

// Deprecated: use access.Kubeconfig.
func Kubeconfig(c Credential, endpoints []Endpoint, current string) ([]byte, error) {
	return access.Kubeconfig(c, endpoints, current)
}

// Deprecated: use access.Farewell.
func Farewell(ctx context.Context, cut func()) (ended func()) { return access.Farewell(ctx, cut) }

// Deprecated: use access.Over.
func Over(ctx context.Context) error { return access.Over(ctx) }

// Release 0.3.0 had everything below in package api.

// Deprecated: use the same names in holon/node/api/holonv1.
type (
	ArchiveNote             = holonv1.ArchiveNote
	ArchiveRequest          = holonv1.ArchiveRequest
	BackupAccess            = holonv1.BackupAccess
	BackupCheck             = holonv1.BackupCheck
	BackupCheckLine         = holonv1.BackupCheckLine
	BackupChecked           = holonv1.BackupChecked
	BackupChoice            = holonv1.BackupChoice
	BackupPlace             = holonv1.BackupPlace
	BackupProbe             = holonv1.BackupProbe
	BackupProgress          = holonv1.BackupProgress
	BudgetError             = holonv1.BudgetError
	ClusterStatus           = holonv1.ClusterStatus
	Compacted               = holonv1.Compacted
	Compaction              = holonv1.Compaction
	ContainerUsage          = holonv1.ContainerUsage
	CountedRequest          = holonv1.CountedRequest
	DataKeyInfo             = holonv1.DataKeyInfo
	DataKeyList             = holonv1.DataKeyList
	DeletedVolume           = holonv1.DeletedVolume
	EvictedCredentials      = holonv1.EvictedCredentials
	Fate                    = holonv1.Fate
	GitObject               = holonv1.GitObject
	GitOrder                = holonv1.GitOrder
	GitOutcome              = holonv1.GitOutcome
	ImageCopy               = holonv1.ImageCopy
	ImageHolding            = holonv1.ImageHolding
	ImageHoldings           = holonv1.ImageHoldings
	ImageInfo               = holonv1.ImageInfo
	ImageList               = holonv1.ImageList
	ImageProgress           = holonv1.ImageProgress
	ImagePull               = holonv1.ImagePull
	ImageRemoval            = holonv1.ImageRemoval
	ImageRemoved            = holonv1.ImageRemoved
	ImageRemovedFrom        = holonv1.ImageRemovedFrom
	LastBackup              = holonv1.LastBackup
	LeasedPod               = holonv1.LeasedPod
	Link                    = holonv1.Link
	LinkRequest             = holonv1.LinkRequest
	LogOptions              = holonv1.LogOptions
	LostData                = holonv1.LostData
	MemberEvicted           = holonv1.MemberEvicted
	MemberEviction          = holonv1.MemberEviction
	MemberInfo              = holonv1.MemberInfo
	Move                    = holonv1.Move
	Mutation                = holonv1.Mutation
	NodeUsage               = holonv1.NodeUsage
	Progress                = holonv1.Progress
	Quorum                  = holonv1.Quorum
	QuorumRecovered         = holonv1.QuorumRecovered
	QuorumRecovery          = holonv1.QuorumRecovery
	RebalanceRequest        = holonv1.RebalanceRequest
	Rebalanced              = holonv1.Rebalanced
	ReceiverTest            = holonv1.ReceiverTest
	ReceiverTested          = holonv1.ReceiverTested
	Recovery                = holonv1.Recovery
	RecoveryLine            = holonv1.RecoveryLine
	RecoveryRequest         = holonv1.RecoveryRequest
	RecoveryStep            = holonv1.RecoveryStep
	ReplicaHosts            = holonv1.ReplicaHosts
	RestorePoint            = holonv1.RestorePoint
	RotationFate            = holonv1.RotationFate
	RotationMember          = holonv1.RotationMember
	RotationPlan            = holonv1.RotationPlan
	RotationRequest         = holonv1.RotationRequest
	RunUsage                = holonv1.RunUsage
	Settlement              = holonv1.Settlement
	SnapshotQuery           = holonv1.SnapshotQuery
	Stream                  = holonv1.Stream
	TerminalSize            = holonv1.TerminalSize
	TokenCreated            = holonv1.TokenCreated
	TokenInfo               = holonv1.TokenInfo
	TokenList               = holonv1.TokenList
	TokenRequest            = holonv1.TokenRequest
	Unheard                 = holonv1.Unheard
	Usage                   = holonv1.Usage
	UsageQuery              = holonv1.UsageQuery
	VolumeAbandonment       = holonv1.VolumeAbandonment
	VolumeBackup            = holonv1.VolumeBackup
	VolumeConversion        = holonv1.VolumeConversion
	VolumeConversionRequest = holonv1.VolumeConversionRequest
	VolumeFate              = holonv1.VolumeFate
	VolumeInfo              = holonv1.VolumeInfo
	VolumeList              = holonv1.VolumeList
	VolumeMove              = holonv1.VolumeMove
	VolumeMoveRequest       = holonv1.VolumeMoveRequest
	VolumePromotion         = holonv1.VolumePromotion
	VolumePromotionRequest  = holonv1.VolumePromotionRequest
	VolumeUndeleted         = holonv1.VolumeUndeleted
	VolumeUndeletion        = holonv1.VolumeUndeletion
	Voter                   = holonv1.Voter
	WhatIf                  = holonv1.WhatIf
	Why                     = holonv1.Why
	WhySlot                 = holonv1.WhySlot
)

// Deprecated: use the same names in holon/node/api/holonv1.
const (
	ArchiveResult       = holonv1.ArchiveResult
	BackupNone          = holonv1.BackupNone
	CAdvisorMetrics     = holonv1.CAdvisorMetrics
	ConversionBinding   = holonv1.ConversionBinding
	ConversionCopying   = holonv1.ConversionCopying
	ConversionDone      = holonv1.ConversionDone
	ConversionFailed    = holonv1.ConversionFailed
	ConversionFinishing = holonv1.ConversionFinishing
	ConversionStopping  = holonv1.ConversionStopping
	GetsKeys            = holonv1.GetsKeys
	GitSocket           = holonv1.GitSocket
	ImageLoaded         = holonv1.ImageLoaded
	ImageOfHost         = holonv1.ImageOfHost
	ImageOfRegistry     = holonv1.ImageOfRegistry
	ImageSum            = holonv1.ImageSum
	IsShutOut           = holonv1.IsShutOut
	KeepWinner          = holonv1.KeepWinner
	OwnMetrics          = holonv1.OwnMetrics
	RebalanceMovesMax   = holonv1.RebalanceMovesMax
	ResourceMetrics     = holonv1.ResourceMetrics
	RestoringLabel      = holonv1.RestoringLabel
	TooOld              = holonv1.TooOld
)

// Deprecated: use the same names in holon/node/api/holonv1.
var (
	ErrBusy        = holonv1.ErrBusy
	ErrConflict    = holonv1.ErrConflict
	ErrDenied      = holonv1.ErrDenied
	ErrExists      = holonv1.ErrExists
	ErrInvalid     = holonv1.ErrInvalid
	ErrNoQuorum    = holonv1.ErrNoQuorum
	ErrNoRoom      = holonv1.ErrNoRoom
	ErrNotDurable  = holonv1.ErrNotDurable
	ErrNotFound    = holonv1.ErrNotFound
	ErrSealed      = holonv1.ErrSealed
	ErrStays       = holonv1.ErrStays
	ErrTwice       = holonv1.ErrTwice
	ErrUnknown     = holonv1.ErrUnknown
	ErrUnreachable = holonv1.ErrUnreachable
)

// Deprecated: use holonv1.NotOnePointInTime.
func NotOnePointInTime(pods []string) string { return holonv1.NotOnePointInTime(pods) }
