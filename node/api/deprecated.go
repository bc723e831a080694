package api

import (
	"context"
	"time"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// Release 0.1.0 had everything in this file in package api.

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
