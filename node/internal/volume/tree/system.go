package tree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A system makes the calls that depend on who makes them: those that check permissions or name an owner.
// Files are descriptors, for which O_PATH is enough. Names have one component, and a link is never followed.
type system interface {
	// open opens a name in a directory, or, if the name is empty, opens the file fd again. O_CREAT uses mode 0600.
	open(fd int, name string, flags int) (int, error)
	// describe returns the entry of a file, without Path, HardLink and Stable.
	describe(fd int) (*Entry, error)
	// apply gives a file the owner, extended attributes, mode and times of e.
	apply(fd int, e *Entry) error
	// create makes the directory, symbolic link, device or FIFO of e, without what apply sets.
	create(dir int, name string, e *Entry) error
	link(fromDir int, from string, toDir int, to string) error
	rename(fromDir int, from string, toDir int, to string) error
	unlink(dir int, name string, flags int) error
	close()
}

// direct makes the calls in this process. Without root, it knows only its own user and group, as 0.
type direct struct{ uid, gid uint32 }

func newSystem() system {
	if os.Geteuid() == 0 {
		return direct{}
	}
	return &rootless{own: direct{uint32(os.Geteuid()), uint32(os.Getegid())}}
}

// procPath names the very file that a descriptor refers to, even a symbolic link. Most calls refuse an O_PATH descriptor itself.
func procPath(fd int) string { return "/proc/self/fd/" + strconv.Itoa(fd) }

func (direct) open(fd int, name string, flags int) (int, error) {
	if name == "" {
		fd, name = unix.AT_FDCWD, procPath(fd)
	} else {
		flags |= unix.O_NOFOLLOW
	}
	for {
		opened, err := unix.Openat(fd, name, flags|unix.O_CLOEXEC|unix.O_LARGEFILE, 0o600)
		switch {
		case errors.Is(err, unix.EPERM) && flags&unix.O_NOATIME != 0:
			flags &^= unix.O_NOATIME
		case !errors.Is(err, unix.EINTR):
			return opened, err
		}
	}
}

func stat(fd int) (st unix.Statx_t, err error) {
	err = unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BASIC_STATS, &st)
	return st, err
}

func timeOf(t unix.StatxTimestamp) time.Time { return time.Unix(t.Sec, int64(t.Nsec)) }

// checkNoMount refuses a file below the top directory that is another file system. Leaving it out would lose its data in silence.
func checkNoMount(fd int) error {
	st, err := stat(fd)
	if err == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return errors.New("something is mounted there; unmount it, or give it a volume of its own")
	}
	return err
}

func (d direct) describe(fd int) (*Entry, error) {
	st, err := stat(fd)
	if err != nil {
		return nil, err
	}
	e := &Entry{
		Mode: goMode(uint32(st.Mode)), UID: st.Uid, GID: st.Gid,
		ModTime: timeOf(st.Mtime), AccessTime: timeOf(st.Atime), ChangeTime: timeOf(st.Ctime),
		Inode: st.Ino, Links: uint64(st.Nlink), Filesystem: unix.Mkdev(st.Dev_major, st.Dev_minor),
	}
	if d.uid != 0 {
		if st.Uid != d.uid || st.Gid != d.gid {
			return nil, errForeign
		}
		e.UID, e.GID = 0, 0
	}
	switch {
	case e.Mode.IsRegular():
		const statBlock = 512
		e.Size, e.Sparse = int64(st.Size), st.Blocks*statBlock < st.Size
	case e.Mode&fs.ModeDevice != 0:
		e.Device = unix.Mkdev(st.Rdev_major, st.Rdev_minor)
	case e.Mode&fs.ModeSymlink != 0:
		buf := make([]byte, pathMax)
		n, err := unix.Readlinkat(fd, "", buf)
		if err != nil {
			return nil, err
		}
		// A few file systems show a mode, but Linux neither uses it nor lets a copy have it.
		e.Target, e.Mode = string(buf[:n]), fs.ModeSymlink|fs.ModePerm
	}
	e.Xattrs, err = readXattrs(fd)
	return e, err
}

// xattrMax is Linux's limit for the value of an extended attribute, and for the list of their names.
const xattrMax = 64 << 10

// readSized calls listxattr or getxattr with a buffer that is large enough.
func readSized(call func([]byte) (int, error)) ([]byte, error) {
	n, err := call(nil)
	if err != nil || n == 0 {
		return nil, err
	}
	buf := make([]byte, n)
	if n, err = call(buf); errors.Is(err, unix.ERANGE) { // it has grown
		buf = make([]byte, xattrMax)
		n, err = call(buf)
	}
	if err != nil {
		return nil, err
	}
	return buf[:n], nil
}

// listXattrs, like chmod and setTimes, tries the descriptor itself first, which costs a fraction of a path in /proc.
func listXattrs(fd int) ([]string, error) {
	list, err := readSized(func(buf []byte) (int, error) {
		if n, err := unix.Flistxattr(fd, buf); !errors.Is(err, unix.EBADF) {
			return n, err
		}
		return unix.Listxattr(procPath(fd), buf)
	})
	if errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("list extended attributes: %w", err)
	}
	names := slices.DeleteFunc(strings.Split(string(list), "\x00"), func(name string) bool { return !portable(name) })
	slices.Sort(names)
	return names, nil
}

func readXattrs(fd int) (xattrs []Xattr, err error) {
	names, err := listXattrs(fd)
	for _, name := range names {
		value, err := readSized(func(buf []byte) (int, error) { return unix.Getxattr(procPath(fd), name, buf) })
		if errors.Is(err, unix.ENODATA) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("read extended attribute %q: %w", name, err)
		}
		xattrs = append(xattrs, Xattr{name, value})
	}
	return xattrs, err
}

func writeXattrs(fd int, xattrs []Xattr) error {
	present, err := listXattrs(fd) // a new file inherits the default ACL of its directory
	if err != nil {
		return err
	}
	for _, name := range present {
		if !slices.ContainsFunc(xattrs, func(x Xattr) bool { return x.Name == name }) {
			if err := unix.Removexattr(procPath(fd), name); err != nil {
				return fmt.Errorf("remove extended attribute %q: %w", name, err)
			}
		}
	}
	for _, x := range slices.Backward(xattrs) { // an ACL may take away the permission to set user.*
		if !portable(x.Name) {
			continue
		}
		if err := unix.Setxattr(procPath(fd), x.Name, x.Value, 0); err != nil {
			return fmt.Errorf("set extended attribute %q: %w", x.Name, err)
		}
	}
	return nil
}

// apply sets the owner first, because that clears the setuid bit and the capabilities.
func (d direct) apply(fd int, e *Entry) error {
	uid, gid := e.UID, e.GID
	if d.uid != 0 {
		if uid != 0 || gid != 0 {
			return errForeign
		}
		uid, gid = d.uid, d.gid
	}
	if err := unix.Fchownat(fd, "", int(uid), int(gid), unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW); errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("its owner %d:%d is beyond this user's subordinate IDs; widen the ranges in /etc/subuid and /etc/subgid, or run holon as root", e.UID, e.GID)
	} else if err != nil {
		return fmt.Errorf("set the owner to %d:%d: %w", e.UID, e.GID, err)
	}
	if err := writeXattrs(fd, e.Xattrs); err != nil {
		return err
	}
	if e.Mode&fs.ModeSymlink == 0 {
		if err := chmod(fd, e.Mode); err != nil {
			return fmt.Errorf("set the mode: %w", err)
		}
	}
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, {Nsec: unix.UTIME_OMIT}}
	for i, t := range []time.Time{e.AccessTime, e.ModTime} {
		if t.IsZero() {
			continue
		}
		var err error
		if times[i], err = unix.TimeToTimespec(t); err != nil {
			return fmt.Errorf("set the time %v: %w", t, err)
		}
	}
	if err := setTimes(fd, times); err != nil {
		return fmt.Errorf("set the times: %w", err)
	}
	return nil
}

func chmod(fd int, mode fs.FileMode) error {
	bits := unixMode(mode) &^ unix.S_IFMT
	if err := unix.Fchmod(fd, bits); !errors.Is(err, unix.EBADF) {
		return err
	}
	return unix.Chmod(procPath(fd), bits)
}

func setTimes(fd int, times []unix.Timespec) error {
	if unix.UtimesNanoAt(fd, "", times, unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW) == nil { // Linux 5.8 and later
		return nil
	}
	return unix.UtimesNano(procPath(fd), times)
}

func (direct) create(dir int, name string, e *Entry) error {
	switch e.Mode.Type() {
	case fs.ModeDir:
		return unix.Mkdirat(dir, name, 0o700)
	case fs.ModeSymlink:
		return unix.Symlinkat(e.Target, dir, name)
	}
	err := unix.Mknodat(dir, name, unixMode(e.Mode.Type())|0o600, int(e.Device))
	if errors.Is(err, unix.EPERM) {
		return fmt.Errorf("only root can create a device file: %w", err)
	}
	return err
}

func (direct) link(fromDir int, from string, toDir int, to string) error {
	return unix.Linkat(fromDir, from, toDir, to, 0)
}

func (direct) rename(fromDir int, from string, toDir int, to string) error {
	return unix.Renameat(fromDir, from, toDir, to)
}

func (direct) unlink(dir int, name string, flags int) error { return unix.Unlinkat(dir, name, flags) }

func (direct) close() {}

// openTop opens the top directory of a volume. Its path is holon's own, so links in it are followed.
func openTop(dir string) (int, error) {
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, &fs.PathError{Op: "open", Path: dir, Err: err}
	}
	return fd, nil
}

// reopen opens a file for reading or writing, given any descriptor of it.
func reopen(sys system, fd int, path string, flags int) (*os.File, error) {
	opened, err := sys.open(fd, "", flags)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(opened), strconv.Quote(path)), nil
}
