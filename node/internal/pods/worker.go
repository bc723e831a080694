package pods

import (
	"context"
	"log/slog"

	"holon/node/core"
	"holon/node/internal/images"
	"holon/node/internal/security/keys"
	"holon/node/internal/shell/health"
	"holon/node/internal/shell/host"
	"holon/node/internal/traffic"
	"holon/node/internal/traffic/ingresses"
	"holon/node/internal/volume/nfs"
	"holon/node/internal/volume/ownmount"
	"holon/runtime"
	"holon/runtime/guard"
)

// OrdersMax is how many starts the runtime works on at once, and as many stops.
const OrdersMax = 16

// Config is what a Worker needs of its node.
type Config struct {
	Runtime   runtime.Runtime
	Volumes   runtime.VolumeStore
	Log       *slog.Logger
	Host      *host.Monitor
	Meter     *host.Meter
	Health    *health.Part // of the runtime
	Keys      *keys.Keeper
	Images    *images.Fetcher
	Traffic   *traffic.Carrier
	Ingresses *ingresses.Controller
	Shares    *nfs.Mounter
	Mounts    *ownmount.Guard
	Leases    guard.Dir
	Fill      func(core.Order) error // makes a volume from a backup
	Tell      func(context.Context, core.Event) bool
	Record    func(core.Fact)
	Go        func(func()) // starts a goroutine that the node waits for
}

// Worker does the core's work on the runtime. Execute, Hook and Probe return at once; the results are events.
type Worker struct {
	cfg    Config
	orders orders
	looks  *looks

	suspensions chan runtime.Suspension
}

// New returns a Worker.
func New(cfg Config) *Worker {
	return &Worker{
		cfg: cfg, looks: newLooks(), suspensions: make(chan runtime.Suspension, 1),
		orders: orders{starts: make(chan struct{}, OrdersMax), stops: make(chan struct{}, OrdersMax)},
	}
}
