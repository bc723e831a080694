package runtime

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"holon/internal/atomicfile"
)

// Staged volumes lie among the others, because that directory may be a file system of its own and a commit is one rename.
const (
	stagedPrefix    = ".staged-"
	discardedPrefix = ".discarded-" // a staged volume that is being deleted, and can no longer be committed
)

// stagedName returns the name of the staged volume that a directory entry belongs to.
func stagedName(entry string) (name string, ok bool) {
	if name, ok = strings.CutPrefix(entry, stagedPrefix); ok {
		return name, true
	}
	return strings.CutPrefix(entry, discardedPrefix)
}

func (k Kept) path(entry string) string { return filepath.Join(string(k), entry) }

func (k Kept) stage(name string) (dir string, err error) {
	if err := CheckClaim(name); err != nil {
		return "", err
	}
	dir = k.path(stagedPrefix + name)
	if _, err = os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		err = k.make(dir)
	}
	return dir, err
}

func (k Kept) staged() ([]string, error) {
	entries, err := os.ReadDir(string(k))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, e := range entries {
		if name, ok := stagedName(e.Name()); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

func (k Kept) discard(name string) error {
	if err := CheckClaim(name); err != nil {
		return err
	}
	discarded := k.path(discardedPrefix + name)
	if err := RemoveAll(discarded); err != nil { // left by a crash
		return err
	}
	switch err := os.Rename(k.path(stagedPrefix+name), discarded); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	// Otherwise a power cut could bring back the name with half of the files.
	if err := atomicfile.SyncDir(string(k)); err != nil {
		return err
	}
	return RemoveAll(discarded)
}

// rename durably turns the directory prefix+from into the volume named to. It fails with fs.ErrExist if there is one.
func (k Kept) rename(prefix, from, to string) error {
	if err := errors.Join(CheckClaim(from), CheckClaim(to)); err != nil {
		return err
	}
	source, target := k.path(prefix+from), k.path(to)
	if _, err := os.Lstat(source); err != nil {
		// An earlier call may have been killed between its rename and its sync.
		return errors.Join(err, atomicfile.SyncDir(string(k)))
	}
	// List shows an unfinished removal under the same name, and whoever finished it would remove the new volume.
	if err := RemoveAll(k.path(gonePrefix + to)); err != nil {
		return err
	}
	err := unix.Renameat2(unix.AT_FDCWD, source, unix.AT_FDCWD, target, unix.RENAME_NOREPLACE)
	if errors.Is(err, unix.EINVAL) { // NFS lacks the flag; os.Rename refuses to replace a directory, too
		err = os.Rename(source, target)
	}
	if err != nil {
		return err
	}
	return atomicfile.SyncDir(string(k))
}

func (k Kept) space() (Space, error) {
	var st unix.Statfs_t
	dir := string(k)
	err := unix.Statfs(dir, &st)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) { // there has been no volume yet
		dir = filepath.Dir(dir)
		err = unix.Statfs(dir, &st)
	}
	unit := uint64(st.Frsize)
	return Space{Free: int64(st.Bavail * unit), Total: int64(st.Blocks * unit)}, err
}
