package process

import "context"

// Volumes implements runtime.Runtime.
//
// Deprecated: use VolumeStore().List.
func (r *Runtime) Volumes(ctx context.Context) ([]string, error) { return r.VolumeStore().List(ctx) }

// MakeVolume implements runtime.VolumeMaker.
//
// Deprecated: use VolumeStore().Create.
func (r *Runtime) MakeVolume(ctx context.Context, name string) error {
	return r.VolumeStore().Create(ctx, name)
}

// VolumeSize implements runtime.Runtime.
//
// Deprecated: use VolumeStore().Size.
func (r *Runtime) VolumeSize(ctx context.Context, name string) (int64, error) {
	return r.VolumeStore().Size(ctx, name)
}

// RemoveVolume implements runtime.Runtime.
//
// Deprecated: use VolumeStore().Remove.
func (r *Runtime) RemoveVolume(ctx context.Context, name string) error {
	return r.VolumeStore().Remove(ctx, name)
}
