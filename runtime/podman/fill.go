package podman

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A volume is filled by way of two directories inside it, so that after a crash half a copy never passes for the user's data.
// The volume itself cannot be swapped: another container may have it mounted.
const (
	partialDir  = ".holon-partial"  // is being unpacked: start again
	completeDir = ".holon-complete" // is on disk, and its entries are moving up: go on
)

// fillIfEmpty gives a volume without files what fill writes to its partialDir.
func fillIfEmpty(dir string, fill func(volume *os.Root) error) error {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil // without root: a container's user has taken it over
	} else if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Lstat(completeDir); err == nil {
		return moveUp(root)
	}
	self, err := root.Open(".")
	if err != nil {
		return err
	}
	defer self.Close()
	names, err := self.Readdirnames(2)
	if !errors.Is(err, io.EOF) && !slices.Equal(names, []string{partialDir}) {
		return err
	}
	if err := root.RemoveAll(partialDir); err != nil {
		return err
	}
	if err := fill(root); err != nil {
		return errors.Join(err, root.RemoveAll(partialDir))
	}
	if _, err := root.Lstat(partialDir); errors.Is(err, fs.ErrNotExist) {
		return nil // there was nothing to copy
	}
	if err := unix.Syncfs(int(self.Fd())); err != nil {
		return err
	}
	if err := root.Rename(partialDir, completeDir); err != nil {
		return err
	}
	return moveUp(root)
}

// unpack writes what is in the archive of one directory to partialDir. Podman's archives give all files to one user, so owners come
// from the original. Where they cannot be read or set, as without root, the volume stays open to all.
func unpack(root *os.Root, archive io.Reader, original string) error {
	for reader := tar.NewReader(archive); ; {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, archive) // padding
			return err
		} else if err != nil {
			return err
		}
		name, below := ".", belowTop(header.Name)
		if below != "" {
			name = path.Join(partialDir, below)
			if err := unpackEntry(root, name, header, reader); err != nil {
				return err
			}
		}
		var stat unix.Stat_t
		known := original != "" && unix.Lstat(path.Join(original, below), &stat) == nil
		owned := known && root.Lchown(name, int(stat.Uid), int(stat.Gid)) == nil
		mode := header.FileInfo().Mode()
		if mode.IsDir() && !owned {
			mode |= fs.ModePerm
		}
		if mode.IsDir() || header.Typeflag == tar.TypeReg {
			if err := errors.Join(root.Chmod(name, mode), root.Chtimes(name, header.ModTime, header.ModTime)); err != nil {
				return err
			}
		}
	}
}

// belowTop is the name of an entry without the archive's own directory.
func belowTop(name string) string {
	_, below, _ := strings.Cut(path.Clean("/" + name)[1:], "/")
	return below
}

func unpackEntry(root *os.Root, name string, header *tar.Header, content io.Reader) error {
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	switch header.Typeflag {
	case tar.TypeDir:
		return root.MkdirAll(name, 0o700)
	case tar.TypeSymlink:
		return root.Symlink(header.Linkname, name)
	case tar.TypeLink:
		return root.Link(path.Join(partialDir, belowTop(header.Linkname)), name)
	case tar.TypeReg:
		f, err := root.Create(name)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, content)
		return errors.Join(err, f.Close())
	}
	return nil // devices and pipes are left out
}

func moveUp(root *os.Root) error {
	entries, err := fs.ReadDir(root.FS(), completeDir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if _, err := root.Lstat(entry.Name()); err == nil {
			continue // another container has written it meanwhile
		}
		if err := root.Rename(path.Join(completeDir, entry.Name()), entry.Name()); err != nil {
			return err
		}
	}
	return root.RemoveAll(completeDir)
}
