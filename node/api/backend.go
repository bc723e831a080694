// Package api is the Kubernetes-shaped API that every node serves: a subset of
// the real REST API (kubernetes.io/docs/reference/using-api), on net/http with
// k8s.io/api types, for unmodified clients. It knows what a node offers
// (Backend) and nothing of Badger, libp2p or Podman.
//
// Reads are served from a Cache, which the node fills after every durable
// batch; they never enter the node's loop. Writes go through Backend and return
// once they are on this node's disk, and confirmed by the nodes in step.
package api

import "holon/node/internal/kube/route/released"

// Backend is what the API needs of its node. Each part is declared where it is used.
type Backend interface {
	Writer
	Keys
	Planner
	Streams
	Reports
	Settler
	Members
	Horizon
	Copies
	Images
	VolumeKeeper
}

// These are parts of Backend too.
type (
	Images       = released.ImageKeeper
	VolumeKeeper = released.VolumeKeeper
)

// A Backend that is not a node's gets the routes of those of these interfaces that it implements.
type (
	BackupInspector = released.BackupInspector
	ImageFinder     = released.ImageFinder
	ImageRemover    = released.ImageRemover
	KeyRotator      = released.KeyRotator
	QuorumKeeper    = released.QuorumKeeper
	ReceiverTester  = released.ReceiverTester
	Restorer        = released.Restorer
	UsageRecorder   = released.UsageRecorder
	VolumeArchiver  = released.VolumeArchiver
	VolumeConverter = released.VolumeConverter
	VolumeMover     = released.VolumeMover
	VolumePromoter  = released.VolumePromoter
	VolumeUndeleter = released.VolumeUndeleter
)
