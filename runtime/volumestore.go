package runtime

import (
	"context"
	"errors"
	"path/filepath"
)

// A VolumeStore holds the volumes of one node that outlive their pods. A pod names one in
// Volume.Claim. All methods may be called concurrently. Errors are *Error values.
type VolumeStore interface {
	// List names all volumes.
	List(ctx context.Context) ([]string, error)

	// Create makes an empty volume, durably. One that exists stays as it is.
	Create(ctx context.Context, name string) error

	// Size is the total size of a volume's files, in bytes.
	Size(ctx context.Context, name string) (int64, error)

	// Path is the volume's directory on this host as users are shown it, or empty.
	Path(name string) string

	// Remove deletes a volume and its files. A missing volume is not an error. One that a
	// pod of this node uses is left alone, and Remove fails with Failed.
	Remove(ctx context.Context, name string) error
}

// DirStore is a VolumeStore with one directory for each volume.
type DirStore struct {
	// Dir is the parent of these directories. The runtime mounts them from there.
	Dir Kept
	// InUse reports whether a pod uses a volume.
	InUse func(ctx context.Context, name string) (bool, error)
	// Explain turns an error of the file system into an *Error. It is not called with nil.
	Explain func(op string, err error) error
	// ShowPaths makes Path return the directories.
	ShowPaths bool
}

// List implements VolumeStore.
func (s DirStore) List(context.Context) ([]string, error) {
	names, err := s.Dir.List()
	return names, s.explain("list volumes", err)
}

// Create implements VolumeStore.
func (s DirStore) Create(_ context.Context, name string) error {
	return s.explain("create volume "+name, s.Dir.Make(name))
}

// Size implements VolumeStore.
func (s DirStore) Size(_ context.Context, name string) (int64, error) {
	bytes, err := s.Dir.Size(name)
	return bytes, s.explain("measure volume "+name, err)
}

// Path implements VolumeStore.
func (s DirStore) Path(name string) string {
	if !s.ShowPaths {
		return ""
	}
	return filepath.Join(string(s.Dir), name)
}

// Remove implements VolumeStore.
func (s DirStore) Remove(ctx context.Context, name string) error {
	op := "remove volume " + name
	used, err := s.InUse(ctx, name)
	if err != nil {
		return err
	}
	if used {
		return &Error{Kind: Failed, Op: op, Err: errors.New("a pod on this node uses it"), Next: "stop the pod first"}
	}
	return s.explain(op, s.Dir.Remove(name))
}

func (s DirStore) explain(op string, err error) error {
	if err == nil {
		return nil
	}
	return s.Explain(op, err)
}

// VolumesOf makes a VolumeStore of the volume methods of a Runtime, for one that comes
// without a store. If r is no VolumeMaker, Create does nothing and the first pod makes the volume.
func VolumesOf(r Runtime) VolumeStore { return runtimeVolumes{r} }

type runtimeVolumes struct{ r Runtime }

func (v runtimeVolumes) List(ctx context.Context) ([]string, error) { return v.r.Volumes(ctx) }

func (v runtimeVolumes) Create(ctx context.Context, name string) error {
	if maker, ok := v.r.(VolumeMaker); ok {
		return maker.MakeVolume(ctx, name)
	}
	return nil
}

func (v runtimeVolumes) Size(ctx context.Context, name string) (int64, error) {
	return v.r.VolumeSize(ctx, name)
}

func (v runtimeVolumes) Path(string) string { return "" }

func (v runtimeVolumes) Remove(ctx context.Context, name string) error {
	return v.r.RemoveVolume(ctx, name)
}
