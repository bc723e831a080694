package node

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"holon/node/core"
	"holon/node/internal/pods"
	"holon/node/internal/pods/devices"
	"holon/runtime"
)

// DeviceFinder returns a Config.Devices for this host. Each of declared is [RESOURCE=]PATH[,pods=N] or RESOURCE,pods=N.
// root is a directory that stands for / in tests, and otherwise empty.
func DeviceFinder(root string, declared []string, log *slog.Logger) (func(*runtime.Info) []core.Device, error) {
	var all []devices.Declared
	for _, text := range declared {
		d, err := devices.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", text, err)
		}
		all = append(all, d)
	}
	finder := devices.NewFinder(root, all, log)
	return func(info *runtime.Info) []core.Device { return finder.Find(info, time.Now()) }, nil
}

// UnmountShares unmounts the NFS volumes of a data directory whose pods have all stopped.
func UnmountShares(ctx context.Context, dir string) error { return pods.SharesIn(dir).Sweep(ctx, nil) }
