package runtime

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// A VolumeStore holds the volumes of one node that outlive their pods. A pod names one in
// Volume.Claim. All methods may be called concurrently. Errors are *Error values.
//
// Data that comes from elsewhere is written to a staged volume, which List does not show and no pod
// can mount, and is committed once it is complete. Staged volumes have names of their own.
type VolumeStore interface {
	// List names all volumes but the staged ones.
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

	// Locate returns the directory that holds a volume's files, or fails with NotFound.
	Locate(ctx context.Context, name string) (dir string, err error)

	// Rename gives a volume another name, durably. It fails with NotFound, with NameTaken
	// if there is a volume of that name, and with Failed if a pod of this node uses it.
	Rename(ctx context.Context, from, to string) error

	// Stage returns the directory of a staged volume, which it makes if there is none.
	Stage(ctx context.Context, staged string) (dir string, err error)

	// Staged names the staged volumes, including those that a crash left half discarded.
	Staged(ctx context.Context) ([]string, error)

	// Commit turns a staged volume into the volume name, in one durable step. The caller
	// must have synced the files. It never replaces a volume, but fails with NameTaken.
	// It fails with NotFound if nothing is staged, as after an earlier Commit.
	Commit(ctx context.Context, staged, name string) error

	// Discard deletes a staged volume and its files. A missing one is not an error.
	Discard(ctx context.Context, staged string) error

	// Space measures the file system that holds the volumes.
	Space(ctx context.Context) (Space, error)
}

// Space is the size of a file system, and how much of it any user may still fill, in bytes.
type Space struct{ Free, Total int64 }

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
	if err := s.checkUnused(ctx, op, name); err != nil {
		return err
	}
	return s.explain(op, s.Dir.Remove(name))
}

// Locate implements VolumeStore.
func (s DirStore) Locate(_ context.Context, name string) (string, error) {
	err := CheckClaim(name)
	if err == nil {
		_, err = os.Stat(s.Dir.path(name))
	}
	if err != nil {
		return "", s.explainName("find volume "+name, err)
	}
	return s.Dir.path(name), nil
}

// Rename implements VolumeStore.
func (s DirStore) Rename(ctx context.Context, from, to string) error {
	op := "rename volume " + from + " to " + to
	if err := s.checkUnused(ctx, op, from); err != nil {
		return err
	}
	return s.explainName(op, s.Dir.rename("", from, to))
}

// Stage implements VolumeStore.
func (s DirStore) Stage(_ context.Context, staged string) (string, error) {
	dir, err := s.Dir.stage(staged)
	return dir, s.explain("stage volume "+staged, err)
}

// Staged implements VolumeStore.
func (s DirStore) Staged(context.Context) ([]string, error) {
	names, err := s.Dir.staged()
	return names, s.explain("list staged volumes", err)
}

// Commit implements VolumeStore.
func (s DirStore) Commit(_ context.Context, staged, name string) error {
	return s.explainName("commit staged volume "+staged+" as "+name, s.Dir.rename(stagedPrefix, staged, name))
}

// Discard implements VolumeStore.
func (s DirStore) Discard(_ context.Context, staged string) error {
	return s.explain("discard staged volume "+staged, s.Dir.discard(staged))
}

// Space implements VolumeStore.
func (s DirStore) Space(context.Context) (Space, error) {
	space, err := s.Dir.space()
	return space, s.explain("measure the free space for volumes", err)
}

func (s DirStore) checkUnused(ctx context.Context, op, name string) error {
	used, err := s.InUse(ctx, name)
	if err != nil {
		return err
	}
	if used {
		return &Error{Kind: Failed, Op: op, Err: errors.New("a pod on this node uses it"), Next: "stop the pod first"}
	}
	return nil
}

// explainName is explain for operations that need one name to exist, or another to be free.
func (s DirStore) explainName(op string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &Error{Kind: NotFound, Op: op, Err: fmt.Errorf("it is not in %s", string(s.Dir))}
	case errors.Is(err, fs.ErrExist):
		return &Error{Kind: NameTaken, Op: op, Err: errors.New("a volume of that name exists, and is never replaced")}
	}
	return s.explain(op, err)
}

func (s DirStore) explain(op string, err error) error {
	if err == nil {
		return nil
	}
	return s.Explain(op, err)
}

// VolumesOf makes a VolumeStore of the volume methods of a Runtime, for one that comes
// without a store. If r is no VolumeMaker, Create does nothing and the first pod makes the volume.
// What a Runtime has no method for fails with errors.ErrUnsupported.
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

var errNoStore = &Error{
	Kind: Failed, Op: "reach the files of volumes", Err: errors.ErrUnsupported, Next: "give the node a VolumeStore",
}

func (runtimeVolumes) Locate(context.Context, string) (string, error) { return "", errNoStore }
func (runtimeVolumes) Rename(context.Context, string, string) error   { return errNoStore }
func (runtimeVolumes) Stage(context.Context, string) (string, error)  { return "", errNoStore }
func (runtimeVolumes) Staged(context.Context) ([]string, error)       { return nil, nil }
func (runtimeVolumes) Commit(context.Context, string, string) error   { return errNoStore }
func (runtimeVolumes) Discard(context.Context, string) error          { return nil }
func (runtimeVolumes) Space(context.Context) (Space, error)           { return Space{}, errNoStore }
