package runtime

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A linked volume is laid out as the kubelet does it, and programs watch for that:
//
//	..2026_01_02_15_04_05.000000000/key   the files
//	..data -> that directory              replaced in one step, so all files change at once
//	key -> ..data/key
const (
	dataLink    = "..data"
	newDataLink = "..data_tmp"
	// filesDirLayout names a directory of files by the time at which it is made.
	filesDirLayout = "..2006_01_02_15_04_05.000000000"
)

// PutFiles makes the directory of a volume hold its files. With update, those that are no longer listed go. own are the paths at
// which the runtime mounts files of its own in each container. A volume keeps the layout that it began with.
func (s *Spec) PutFiles(dir string, v *Volume, update bool, own ...string) error {
	mounted := s.MountedIn(v.Name, own...)
	_, err := os.Readlink(filepath.Join(dir, dataLink))
	switch {
	case v.Files != nil && (err == nil || s.LinkedFiles && isUnused(dir)):
		return writeLinked(dir, v.Files, s.FSGroup, mounted, s.subPathsOf(v.Name))
	case update:
		return UpdateFiles(dir, v.Files, s.FSGroup, mounted...)
	}
	return WriteFiles(dir, v.Files, s.FSGroup, mounted...)
}

// isUnused reports whether a directory has nothing but what a first try of writeLinked has left.
func isUnused(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !strings.HasPrefix(e.Name(), "..") })
}

func (s *Spec) subPathsOf(volume string) (paths []string) {
	for i := range s.Containers {
		for _, m := range s.Containers[i].Mounts {
			if m.Volume == volume && m.SubPath != "" {
				paths = append(paths, m.SubPath)
			}
		}
	}
	return paths
}

func topOf(path string) string {
	top, _, _ := strings.Cut(filepath.Clean(path), "/")
	return top
}

// writeLinked keeps plain files under the top-level names that have a subPath or a mount: the kernel would end a mount whose
// directory is replaced.
func writeLinked(dir string, files []File, group *int64, mounted, subPaths []string) error {
	dir, err := filepath.EvalSymlinks(dir) // of a Secret it is a link into memory
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	pinned := map[string]bool{}
	for _, path := range slices.Concat(mounted, subPaths) {
		pinned[topOf(path)] = true
	}
	current, err := swapData(root, files, group)
	if err != nil {
		return err
	}
	var failed firstOf
	plain, kept := []File{}, map[string]bool{dataLink: true, current: true}
	for _, f := range files {
		top := topOf(f.Path)
		if pinned[top] {
			plain = append(plain, f)
		} else if !kept[top] {
			failed.add(link(root, filepath.Join(dataLink, top), top))
		}
		kept[top] = true
	}
	failed.add(WriteFiles(dir, plain, group, mounted...))
	entries, err := os.ReadDir(dir)
	failed.add(err)
	for _, e := range entries {
		if pinned[e.Name()] {
			failed.add(removeUnlisted(dir, e.Name(), files, mounted))
		} else if !kept[e.Name()] {
			failed.add(root.RemoveAll(e.Name()))
		}
	}
	return failed.err()
}

// swapData leads dataLink to a directory with just these files, and returns its name. If that fails, the old files stay.
func swapData(root *os.Root, files []File, group *int64) (string, error) {
	within := func(dir string) []File {
		moved := slices.Clone(files)
		for i := range moved {
			moved[i].Path = filepath.Join(dir, moved[i].Path)
		}
		return moved
	}
	if current, err := root.Readlink(dataLink); err == nil && strings.HasPrefix(current, "..2") && holdsJust(root, current, within(current), group) {
		return current, nil
	}
	next := time.Now().UTC().Format(filesDirLayout)
	err := WriteFiles(root.Name(), within(next), group)
	if err == nil {
		err = MakeSubPath(root.Name(), next) // if there are no files
	}
	if err == nil {
		err = link(root, next, dataLink)
	}
	if err != nil {
		return "", errors.Join(err, root.RemoveAll(next))
	}
	return next, nil
}

// holdsJust reports whether a directory has some files, and no others.
func holdsJust(root *os.Root, dir string, files []File, group *int64) bool {
	v, unseen := volumeDir{root: root, group: group}, map[string]bool{}
	for _, f := range files {
		unseen[f.Path] = true
	}
	err := fs.WalkDir(root.FS(), dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !unseen[path] {
			return fs.ErrExist
		}
		return err
	})
	return err == nil && !slices.ContainsFunc(files, func(f File) bool { return !v.has(f) })
}

// link makes name a symbolic link to target in one step, whatever it was.
func link(root *os.Root, target, name string) error {
	if now, err := root.Readlink(name); err == nil && now == target {
		return nil
	}
	if info, err := root.Lstat(name); err == nil && info.IsDir() { // a container's
		if err := root.RemoveAll(name); err != nil {
			return err
		}
	}
	if err := errors.Join(root.RemoveAll(newDataLink), root.Symlink(target, newDataLink)); err != nil {
		return err
	}
	return root.Rename(newDataLink, name)
}
