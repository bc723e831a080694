package guard

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Dir is the directory of a node's lease files, best on a tmpfs. Its methods are for one caller at a time.
type Dir string

// Path names the file of one run with one fence.
func (d Dir) Path(run string, fence uint64) string {
	return filepath.Join(string(d), fmt.Sprintf("%s.%d", escape.Replace(run), fence))
}

var escape = strings.NewReplacer("%", "%25", "/", "%2F")

// Set creates the file of a lease, or moves its deadline either way. It writes in place, because containers have the file mounted.
// It does not wait for a disk: no lease outlives a boot.
func (d Dir) Set(l Lease) error {
	if err := d.set(l); err != nil {
		return fmt.Errorf("cannot write the lease of %s: %w", l.Name, err)
	}
	return nil
}

func (d Dir) set(l Lease) error {
	boot, err := bootID()
	if err != nil {
		return err
	}
	data, err := record{l, boot}.encode()
	if err != nil {
		return err
	}
	if err := d.check(); errors.Is(err, fs.ErrNotExist) {
		if err := errors.Join(os.Mkdir(string(d), 0o700), d.check()); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	return overwrite(d.Path(l.Run, l.Fence), os.O_CREATE, data)
}

// overwrite leaves a file that every user of a container can read, whatever the umask. The directory keeps out those of the host.
func overwrite(path string, flags int, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NOFOLLOW|flags, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	return errors.Join(err, f.Chmod(0o644), f.Close())
}

// check refuses a directory that somebody else has put there: /dev/shm is open to all.
func (d Dir) check() error {
	info, err := os.Lstat(string(d))
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !info.IsDir() || info.Mode().Perm() != 0o700 || !ok || int(owner.Uid) != os.Geteuid() {
		return fmt.Errorf("%s must be a directory that only this user can enter (mode 0700): find out who created it, and remove it", d)
	}
	return nil
}

// Remove ends a lease and removes its file, and the directory with its last file. It may be repeated.
func (d Dir) Remove(run string, fence uint64) error {
	if err := d.check(); err != nil {
		return ignoreMissing(err)
	}
	return d.remove(d.Path(run, fence))
}

// remove ends the lease first, because a guard has the file open and would not notice that its name is gone.
func (d Dir) remove(path string) error {
	ended, err := record{}.encode()
	if err != nil {
		return err
	}
	// A file that was created on a full disk is empty, and has let nothing start.
	if info, err := os.Lstat(path); err != nil || info.Mode().IsRegular() && info.Size() > 0 {
		if err := ignoreMissing(overwrite(path, 0, ended)); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	_ = syscall.Rmdir(string(d)) // succeeds with the last file
	return nil
}

// List returns the leases of this boot by run and fence, also those whose deadline has passed. It removes all other files.
func (d Dir) List() ([]Lease, error) {
	entries, err := d.entries()
	if len(entries) == 0 {
		return nil, err
	}
	boot, err := bootID()
	if err != nil {
		return nil, err
	}
	var leases []Lease
	for _, e := range entries {
		path := filepath.Join(string(d), e.Name())
		r, err := record{}, errUnreadable
		if e.Type().IsRegular() {
			r, err = readFile(path)
		}
		switch {
		case err == nil && r.boot == boot && path == d.Path(r.Run, r.Fence):
			leases = append(leases, r.Lease)
		case err == nil || errors.Is(err, errUnreadable):
			err = d.remove(path)
		}
		if err != nil { // such as a lack of descriptors, which says nothing about the file
			return nil, err
		}
	}
	slices.SortFunc(leases, func(a, b Lease) int { return cmp.Or(cmp.Compare(a.Run, b.Run), cmp.Compare(a.Fence, b.Fence)) })
	return leases, nil
}

// Clear ends all leases and removes the directory.
func (d Dir) Clear() error {
	entries, err := d.entries()
	if err != nil {
		return err
	}
	for _, e := range entries {
		err = errors.Join(err, d.remove(filepath.Join(string(d), e.Name())))
	}
	return errors.Join(err, ignoreMissing(os.Remove(string(d))))
}

func (d Dir) entries() ([]fs.DirEntry, error) {
	if err := d.check(); err != nil {
		return nil, ignoreMissing(err)
	}
	return os.ReadDir(string(d))
}

func readFile(path string) (record, error) {
	f, err := os.Open(path)
	if err != nil {
		return record{}, err
	}
	defer f.Close()
	return read(f)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
