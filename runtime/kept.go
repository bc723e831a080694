package runtime

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"holon/internal/atomicfile"
)

// Kept is the directory below which a runtime has the volumes that outlive their pods, a
// directory each. Only its owner gets there; the volumes are open to any user that a
// container runs as.
// They are plain directories rather than Podman's named volumes, so both runtimes share
// this code and `podman system reset` deletes nothing.
type Kept string

// gonePrefix begins the name of a volume that is being removed.
const gonePrefix = ".gone-"

// CheckClaim refuses a name that is not a plain file name.
func CheckClaim(name string) error {
	if name == "" || strings.HasPrefix(name, ".") || !filepath.IsLocal(name) || filepath.Base(name) != name {
		return fmt.Errorf("volume name %q is not a valid file name", name)
	}
	return nil
}

// Make makes sure of a volume. What it holds, and the mode that its program gave it, stay.
// A new one is on disk when Make returns: it must not get lost with what is synced in it.
func (k Kept) Make(name string) error {
	if err := CheckClaim(name); err != nil {
		return err
	}
	dir := filepath.Join(string(k), name)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return k.make(dir)
}

// Link makes sure of a volume and lets link lead to it.
func (k Kept) Link(name, link string) error {
	if err := k.Make(name); err != nil {
		return err
	}
	dir := filepath.Join(string(k), name)
	if to, err := os.Readlink(link); err == nil && to == dir {
		return nil
	}
	return os.Symlink(dir, link)
}

// Attach is Link for the claim of a pod's volume, and makes none anew that has been made.
func (k Kept) Attach(v *Volume, link string) error {
	if v.Made && CheckClaim(v.Claim) == nil {
		if _, err := os.Stat(filepath.Join(string(k), v.Claim)); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("volume %s is missing from %s, and holon does not replace it with an empty one", v.Claim, string(k))
		}
	}
	return k.Link(v.Claim, link)
}

func (k Kept) make(dir string) error {
	if err := os.MkdirAll(string(k), 0o700); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return errors.Join(os.Chmod(dir, 0o777), atomicfile.SyncDir(string(k)), atomicfile.SyncDir(filepath.Dir(string(k)))) // chmod: umask
}

// MoveTo moves all volumes in one step to where another runtime keeps its own. That must have
// none: what is there is never replaced.
func (k Kept) MoveTo(to Kept) error {
	if names, err := k.List(); err != nil || len(names) == 0 {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(string(to)), 0o711); err != nil { // programs of any user have their volumes below
		return err
	}
	staged, err := to.staged() // copies that never became volumes
	for _, name := range staged {
		err = errors.Join(err, to.discard(name))
	}
	if err != nil {
		return err
	}
	if err := os.Remove(string(to)); err != nil && !errors.Is(err, fs.ErrNotExist) { // of an empty directory
		return err
	}
	if err := os.Rename(string(k), string(to)); err != nil {
		return err
	}
	above := filepath.Dir(string(to))
	return errors.Join(atomicfile.SyncDir(above), atomicfile.SyncDir(filepath.Dir(above)), atomicfile.SyncDir(filepath.Dir(string(k))))
}

// List names the volumes, those included whose removal a crash broke off.
func (k Kept) List() ([]string, error) {
	entries, err := os.ReadDir(string(k))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		if _, staged := stagedName(e.Name()); !staged {
			names = append(names, strings.TrimPrefix(e.Name(), gonePrefix))
		}
	}
	return names, err
}

// Remove removes a volume; at first it vanishes in one step. One that is not there is none.
func (k Kept) Remove(name string) error {
	if err := CheckClaim(name); err != nil {
		return err
	}
	dir, gone := filepath.Join(string(k), name), filepath.Join(string(k), gonePrefix+name)
	if err := UnmountIn(dir); err != nil {
		return err
	}
	if err := os.Rename(dir, gone); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return RemoveAll(gone)
}

// Size is how many bytes the files of a volume have on disk. What vanishes meanwhile does
// not count.
func (k Kept) Size(name string) (bytes int64, err error) {
	if err := CheckClaim(name); err != nil {
		return 0, err
	}
	return sizeOf(context.Background(), filepath.Join(string(k), name), fs.FileInfo.Size)
}

// InUse reports whether one of some pods has a volume.
func InUse(name string, pods []Status) bool {
	for i := range pods {
		for _, v := range pods[i].Claims {
			if v == name {
				return true
			}
		}
	}
	return false
}
