package runtime

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// WriteFiles makes a volume's directory hold files, each of which appears as a whole or
// stays as it is: who reads one while it changes sees the old or the new content. One that
// cannot be written keeps no other from it. What else is there stays, so it may be repeated.
//
// They are plain files, so what is mounted by a SubPath, or on one of them, stays mounted.
// Spec.PutFiles also knows the kubelet's layout.
//
// They belong to a group, nil for none. Who may not give files away opens them to all
// instead: the way there is for the caller alone to give. See Spec.MountedIn for mounted.
func WriteFiles(dir string, files []File, group *int64, mounted ...string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	v := volumeDir{root, files, group, mounted}
	var failed firstOf
	if files != nil && group != nil && os.Geteuid() == 0 { // without files, the directory is the pod's to write
		failed.add(Ownership{Mode: unix.S_ISGID | 0o755, GID: uint32(*group)}.givePath(dir))
	}
	for _, f := range files {
		if err := v.write(f); err != nil {
			failed.add(fmt.Errorf("file %s: %w", f.Path, err))
		}
	}
	return failed.err()
}

// volumeDir is a volume's directory and what WriteFiles is told of it.
type volumeDir struct {
	root    *os.Root
	files   []File
	group   *int64
	mounted []string
}

// firstOf tells of many errors, which are likely to have one cause, the first.
type firstOf struct {
	first error
	more  int
}

func (f *firstOf) add(err error) {
	switch {
	case err == nil:
	case f.first == nil:
		f.first = err
	default:
		f.more++
	}
}

func (f *firstOf) err() error {
	if f.more == 0 {
		return f.first
	}
	return fmt.Errorf("%w (and %d more)", f.first, f.more)
}

// ShareDir gives a directory that a pod writes to a group, and what is made in it.
//
// Deprecated: Volume.MakeEmpty does that as it makes the directory.
func ShareDir(dir string, group *int64) error {
	if group == nil {
		return nil
	}
	if err := os.Chown(dir, -1, int(*group)); errors.Is(err, fs.ErrPermission) {
		return nil // it is open to all
	} else if err != nil {
		return err
	}
	return os.Chmod(dir, os.ModeSetgid|0o777)
}

// Perm are the permission bits of a file.
func (f *File) Perm() fs.FileMode {
	if f.Mode == 0 {
		return 0o644
	}
	return fs.FileMode(f.Mode).Perm()
}

// newFile is what a file is called until it is whole. No key has such a name, and it is as
// short as each name that a file system takes.
const newFile = "..new"

func (v *volumeDir) modeOf(f File) fs.FileMode {
	mode := f.Perm()
	if v.group != nil && os.Geteuid() != 0 {
		mode |= mode & 0o070 >> 3
	}
	if (f.UID != 0 || f.GID != 0) && os.Geteuid() != 0 {
		mode |= 0o444
	}
	return mode
}

// has reports whether a file is there as it should be.
func (v *volumeDir) has(f File) bool {
	info, err := v.root.Lstat(f.Path)
	if err != nil || info.Mode() != v.modeOf(f) || info.Size() != int64(len(f.Data)) {
		return false
	}
	now, err := v.root.ReadFile(f.Path)
	return err == nil && bytes.Equal(now, f.Data)
}

func (v *volumeDir) write(f File) error {
	if f.Path = filepath.Clean(f.Path); v.has(f) {
		return nil
	}
	root, mode, path, owned := v.root, v.modeOf(f), f.Path, f.UID != 0 || f.GID != 0
	info, _ := root.Lstat(path) // nil: nothing is there
	into, err := v.clear(path, info)
	if err != nil || into == "" {
		return err
	}
	if err := root.WriteFile(into, f.Data, 0o600); err != nil {
		return err
	}
	// Chmod, because the mode given to open is cut by the umask.
	if err := root.Chmod(into, mode); err != nil {
		return err
	}
	if v.group != nil && os.Geteuid() == 0 {
		if err := root.Chown(into, -1, int(*v.group)); err != nil {
			return err
		}
	}
	if owned && os.Geteuid() == 0 {
		if err := root.Chown(into, int(f.UID), int(f.GID)); err != nil {
			return err
		}
	}
	if into == path {
		return nil
	}
	return root.Rename(into, path)
}

// clear makes way for a file at a path where info is now, and says where to write it first.
// Where something is mounted that is the path itself, as another file in its place would end
// the mount, or nowhere if it is no file.
func (v *volumeDir) clear(path string, info fs.FileInfo) (into string, err error) {
	if info != nil && holds(path, v.mounted) {
		if !info.Mode().IsRegular() {
			return "", nil
		}
		return path, v.root.Chmod(path, 0o600)
	}
	if info != nil && info.IsDir() && !v.lists(path) { // a container's, or of a SubPath from before there was the key
		if err := v.root.RemoveAll(path); err != nil {
			return "", err
		}
	}
	if err := MakeSubPath(v.root.Name(), filepath.Dir(path)); err != nil {
		return "", err
	}
	into = filepath.Join(filepath.Dir(path), newFile)
	return into, v.root.RemoveAll(into) // of a crash
}

// lists reports whether a file lies in a directory of the volume.
func (v *volumeDir) lists(dir string) bool {
	return slices.ContainsFunc(v.files, func(f File) bool { return isIn(filepath.Clean(f.Path), dir) })
}

// UpdateFiles is WriteFiles for a volume that is in use: files that are not listed any
// more go. A directory is left, for somebody may be in it, and so is what others are
// mounted on.
func UpdateFiles(dir string, files []File, group *int64, mounted ...string) error {
	dir, err := filepath.EvalSymlinks(dir) // of a Secret it is a link into memory
	if err != nil {
		return err
	}
	var failed firstOf
	failed.add(WriteFiles(dir, files, group, mounted...))
	failed.add(removeUnlisted(dir, ".", files, mounted))
	return failed.err()
}

// removeUnlisted removes the files below a name in dir that are not among files.
func removeUnlisted(dir, below string, files []File, mounted []string) error {
	listed := make(map[string]bool, len(files))
	for _, f := range files {
		listed[filepath.Clean(f.Path)] = true
	}
	return filepath.WalkDir(filepath.Join(dir, below), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err == nil && !listed[name] && !holds(name, mounted) {
			err = os.Remove(path)
		}
		return err
	})
}
