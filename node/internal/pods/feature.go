package pods

import (
	"io"
	"path/filepath"

	"holon/node/core"
	"holon/node/internal/images"
	"holon/node/internal/pods/session"
	"holon/node/internal/security/keys"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/host"
	"holon/node/internal/traffic"
	"holon/node/internal/volume/nfs"
	"holon/node/internal/volume/ownmount"
	"holon/runtime"
	"holon/runtime/guard"
)

// sharesDir has the mount points of NFS volumes.
const sharesDir = "nfs-mounts"

// Files names what the feature keeps in the data directory.
var Files = []string{sharesDir}

// SharesIn mounts the NFS volumes of a data directory.
func SharesIn(dataDir string) *nfs.Mounter { return nfs.New(filepath.Join(dataDir, sharesDir)) }

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Leases   guard.Dir
	Volumes  runtime.VolumeStore
	Host     *host.Monitor
	Meter    *host.Meter
	Keys     *keys.Keeper
	Images   *images.Fetcher
	Traffic  *traffic.Parts
	Fill     func(core.Order) error                    // makes a volume from a backup
	SendCopy func(name, uid string, w io.Writer) error // writes this node's copy for a Snapshot
}

// Parts run the pods of a node, and open sessions in them.
type Parts struct {
	feature.Feature
	Worker   *Worker
	Sessions *session.Broker
}

// Build makes the parts.
func Build(n *feature.Node, needs Needs) *Parts {
	p := &Parts{Worker: New(Config{
		Shares: SharesIn(n.DataDir), Leases: needs.Leases, Runtime: n.Runtime, Volumes: needs.Volumes, Log: n.Log, Host: needs.Host, Meter: needs.Meter,
		Keys: needs.Keys, Images: needs.Images, Traffic: needs.Traffic.Carrier, Ingresses: needs.Traffic.Ingresses, Fill: needs.Fill,
		Health: &n.Health.Runtime, Tell: n.Tell, Record: n.Record, Go: n.Go, Mounts: &ownmount.Guard{Node: n.Name, Cache: n.Cache, Mutate: n.Mutate},
	})}
	p.Sessions = session.New(session.Config{
		Node: n.Name, Log: n.Log, Cache: n.Cache, Access: n.NewAccess(), Runtime: n.Runtime, Peers: n.Peers, SendCopy: needs.SendCopy,
	})
	p.Loops = []feature.Loop{p.Worker.Run, p.Worker.keepSuspended, p.Sessions.Run}
	return p
}
