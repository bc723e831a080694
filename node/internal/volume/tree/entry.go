package tree

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// pathMax bounds a path and the target of a link, in bytes. It also bounds the depth, and so the open directories.
const pathMax = 4096

// An Entry describes a file of any type but a socket.
type Entry struct {
	// Path is "." for the top directory, and otherwise like "a/b". It need not be UTF-8.
	Path     string
	Mode     fs.FileMode // the type, the permissions, and the setuid, setgid and sticky bits
	UID, GID uint32
	// A Writer does not set a time that is zero.
	ModTime, AccessTime time.Time

	Size   int64  // of a regular file
	Sparse bool   // the file has holes, so a Writer leaves out blocks of zeros
	Target string // of a symbolic link
	Device uint64 // the number of a device file, as in st_rdev
	// HardLink is the Path of an earlier entry for the same file. Walk still fills in the other fields, and a Writer ignores them.
	HardLink string
	// Xattrs are sorted by name. They include ACLs and capabilities, but not labels of the host such as SELinux's.
	Xattrs []Xattr

	// The rest is set by Walk and ignored by a Writer.

	ChangeTime               time.Time
	Inode, Links, Filesystem uint64
	// Stable means that what is read from this regular file now is still its content for as long as
	// later walks show the same Inode, Size and ChangeTime. Otherwise it must be read again.
	Stable bool
	// Untouched means that this regular file has not changed since Watch.Walk began. Only Watch.WalkAgain sets it.
	Untouched bool
}

// An Xattr is an extended attribute.
type Xattr struct {
	Name  string
	Value []byte
}

// portable reports whether an extended attribute belongs to the file, rather than to its host or its file system.
func portable(xattr string) bool {
	switch space, name, _ := strings.Cut(xattr, "."); space {
	case "user", "trusted":
		return true
	case "system":
		return name == "posix_acl_access" || name == "posix_acl_default"
	case "security":
		return name != "selinux" && name != "ima" && name != "evm" && !strings.HasPrefix(name, "SMACK")
	}
	return false
}

// checkPath accepts only paths that Walk could have produced. Unlike fs.ValidPath, it allows any encoding.
func checkPath(path string) error {
	if len(path) > pathMax {
		return fmt.Errorf("the path is longer than %d bytes", pathMax)
	}
	if path == "." {
		return nil
	}
	for name := range strings.SplitSeq(path, "/") {
		if name == "" || name == "." || name == ".." || strings.IndexByte(name, 0) >= 0 {
			return errors.New("the path does not name a file inside the volume")
		}
	}
	return nil
}

func join(dir, name string) string {
	if dir == "." {
		return name
	}
	return dir + "/" + name
}

// split is the reverse of join.
func split(path string) (dir, name string) {
	if i := strings.LastIndexByte(path, '/'); i >= 0 {
		return path[:i], path[i+1:]
	}
	return ".", path
}

// within reports whether path is dir or lies below it.
func within(path, dir string) bool {
	return dir == "." || strings.HasPrefix(path, dir) && (len(path) == len(dir) || path[len(dir)] == '/')
}

// comparePaths orders paths as Walk visits them.
func comparePaths(a, b string) int {
	switch {
	case a == b:
		return 0
	case a == ".":
		return -1
	case b == ".":
		return 1
	}
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/':
			return -1
		case b[i] == '/':
			return 1
		default:
			return cmp.Compare(a[i], b[i])
		}
	}
	return cmp.Compare(len(a), len(b))
}

// modeBits pairs the file types of st_mode with Go's.
var modeBits = [...]struct {
	unix uint32
	mode fs.FileMode
}{
	{unix.S_IFREG, 0},
	{unix.S_IFDIR, fs.ModeDir},
	{unix.S_IFLNK, fs.ModeSymlink},
	{unix.S_IFIFO, fs.ModeNamedPipe},
	{unix.S_IFBLK, fs.ModeDevice},
	{unix.S_IFCHR, fs.ModeDevice | fs.ModeCharDevice},
	{unix.S_IFSOCK, fs.ModeSocket},
}

// specialBits pairs the other bits that differ.
var specialBits = [...]struct {
	unix uint32
	mode fs.FileMode
}{{unix.S_ISUID, fs.ModeSetuid}, {unix.S_ISGID, fs.ModeSetgid}, {unix.S_ISVTX, fs.ModeSticky}}

// goMode converts an st_mode. An unknown type becomes fs.ModeIrregular.
func goMode(bits uint32) fs.FileMode {
	mode := fs.ModeIrregular
	for _, b := range modeBits {
		if bits&unix.S_IFMT == b.unix {
			mode = b.mode
		}
	}
	for _, b := range specialBits {
		if bits&b.unix != 0 {
			mode |= b.mode
		}
	}
	return mode | fs.FileMode(bits)&fs.ModePerm
}

// unixMode is the reverse of goMode. An unknown type has no type bits.
func unixMode(mode fs.FileMode) uint32 {
	bits := uint32(mode.Perm())
	for _, b := range modeBits {
		if mode.Type() == b.mode {
			bits |= b.unix
		}
	}
	for _, b := range specialBits {
		if mode&b.mode != 0 {
			bits |= b.unix
		}
	}
	return bits
}
