package hostdata

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"holon/internal/atomicfile"
)

// While a volume is not shown at its path, a placeholder is there: a directory with a note, or a file with the note's text.
// So a person learns where the data is, and a database that Docker starts there finds no old files to go on with.
const (
	noteName  = "WHERE-IS-THE-DATA.txt"
	noteStart = "holon keeps this data in the volume "
	// asideName ends the name of what was set aside, or is that of the directory which has it.
	asideName = "before-holon"
	// asidesMax bounds the numbers that tell several of these apart.
	asidesMax = 1000
)

func noteFor(claim string) []byte {
	return []byte(noteStart + claim + ".\nIt is shown at this path on the machine that has that volume, which 'holon volume ls' names.\n" +
		"Files that you put here now do not reach it.\n")
}

// isPlaceholder reports whether a path has nothing but what holon has put there.
func isPlaceholder(name string) bool {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	const namesMax = 64
	if names, err := f.Readdirnames(namesMax); err == nil {
		return slices.Contains(names, noteName) && len(names) < namesMax && !slices.ContainsFunc(names, isUsers)
	}
	start := make([]byte, len(noteStart))
	_, err = io.ReadFull(f, start)
	return err == nil && string(start) == noteStart
}

// isUsers reports whether a name in a placeholder is that of somebody's file.
func isUsers(name string) bool {
	return name != noteName && name != "lost+found" && !strings.HasPrefix(name, asideName) && !strings.HasPrefix(name, incoming)
}

// setAside gives a file or a directory another name, and returns that; empty if there is nothing.
// A directory that is a mount point cannot be renamed, so its contents go into a directory in it.
func setAside(name string) (string, error) {
	aside, err := unused(name + "." + asideName)
	if err != nil {
		return "", err
	}
	switch err := rename(name, aside); {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case errors.Is(err, unix.EBUSY):
		return setContentsAside(name)
	default:
		return aside, err
	}
}

func setContentsAside(dir string) (aside string, err error) {
	entries, err := os.ReadDir(dir)
	if entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !isUsers(e.Name()) }); err != nil || len(entries) == 0 {
		return "", err
	}
	if aside, err = unused(filepath.Join(dir, asideName)); err != nil {
		return "", err
	}
	if err := os.Mkdir(aside, 0o755); err != nil {
		return "", err
	}
	for _, e := range entries {
		if err := os.Rename(filepath.Join(dir, e.Name()), filepath.Join(aside, e.Name())); err != nil {
			return "", err
		}
	}
	return aside, errors.Join(atomicfile.SyncDir(aside), atomicfile.SyncDir(dir))
}

// unused finds a name that begins with another, and that nothing has.
func unused(name string) (string, error) {
	for n := 1; n <= asidesMax; n++ {
		numbered := strings.TrimSuffix(name+"-"+strconv.Itoa(n), "-1")
		if _, err := os.Lstat(numbered); errors.Is(err, fs.ErrNotExist) {
			return numbered, nil
		} else if err != nil {
			return "", err
		}
	}
	return "", fmt.Errorf("there are %d directories named like %s; remove some", asidesMax, name)
}

// makePlaceholder puts one at a path that has nothing else.
func makePlaceholder(name, claim string, isDir bool) error {
	note := name
	if isDir {
		note = filepath.Join(name, noteName)
	}
	if err := os.MkdirAll(filepath.Dir(note), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(note, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o444)
	if errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	_, err = f.Write(noteFor(claim))
	return errors.Join(err, f.Sync(), f.Close())
}
