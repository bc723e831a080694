//go:build remote

package podman

import (
	"context"

	"holon/runtime"
)

// VolumeStore returns the store of the volumes that this runtime's pods mount.
func (r *Runtime) VolumeStore() runtime.VolumeStore {
	inUse := func(ctx context.Context, name string) (bool, error) {
		pods, err := r.Pods(ctx)
		return runtime.InUse(name, pods), err
	}
	return runtime.DirStore{Dir: r.cfg.kept(), InUse: inUse, Explain: failed, ShowPaths: true}
}

// DirSize implements runtime.Runtime.
func (r *Runtime) DirSize(ctx context.Context, id runtime.RunID, volume string) (int64, error) {
	return runtime.DirSize(ctx, id, r.cfg.volumeDir(id, volume))
}
