package datadir

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A fileID tells a file from a copy of it. A part that the file system cannot give is empty.
//
// Each part has to survive a reboot and a power cut, because a false alarm costs the node its vote and its volumes.
// So only the file systems that are known to keep a part are asked for it.
type fileID struct {
	Inode uint64 `json:"inode,omitempty"`
	// Origin is needed because a copy can get the same inode number as the original: every new file system
	// starts with the same numbers, and ext4 and XFS reuse the number of a deleted file.
	Origin string `json:"origin,omitempty"`
}

// differs reports whether these are two files for certain. A mark of an older holon has no Origin.
func (id fileID) differs(other fileID) bool {
	return id.Inode != 0 && other.Inode != 0 && id.Inode != other.Inode ||
		id.Origin != "" && other.Origin != "" && id.Origin != other.Origin
}

func identify(f *os.File) (fileID, error) {
	var file unix.Stat_t
	var system unix.Statfs_t
	if err := errors.Join(unix.Fstat(int(f.Fd()), &file), unix.Fstatfs(int(f.Fd()), &system)); err != nil {
		return fileID{}, fmt.Errorf("stat %s: %w", f.Name(), err)
	}
	switch uint32(system.Type) { // its size and sign depend on the architecture
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC:
		return fileID{Inode: file.Ino, Origin: generation(f)}, nil
	case unix.BTRFS_SUPER_MAGIC:
		return fileID{Inode: file.Ino, Origin: subvolume(f)}, nil
	case unix.F2FS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.NFS_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC:
		return fileID{Inode: file.Ino}, nil
	}
	return fileID{}, nil
}

// generation is the random number that an inode gets each time it is used for a new file.
func generation(f *os.File) string {
	const getVersion = unix.FS_IOC_GETFLAGS&^0xff00 | 'v'<<8 // FS_IOC_GETVERSION, which package unix lacks
	number, err := unix.IoctlGetUint32(int(f.Fd()), getVersion)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%08x", number)
}

// subvolume is the UUID of the btrfs subvolume that a file is in. The generation is of no use there: it counts
// transactions, so two new file systems give the same one.
func subvolume(f *os.File) string {
	const getSubvolumeInfo = 0x81f8943c // BTRFS_IOC_GET_SUBVOL_INFO, which needs no privileges
	var info struct {                   // struct btrfs_ioctl_get_subvol_info_args
		_    [296]byte
		uuid [16]byte
		_    [192]byte
	}
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), getSubvolumeInfo, uintptr(unsafe.Pointer(&info)))
	if errno != 0 || info.uuid == [16]byte{} { // an old mkfs.btrfs gave the top level none
		return ""
	}
	return hex.EncodeToString(info.uuid[:])
}
