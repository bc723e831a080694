package ext4

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Capable reports whether this process has a capability, such as unix.CAP_SYS_ADMIN.
func Capable(capability int) bool {
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[capability/32].Effective&(1<<(capability%32)) != 0
}

func growsOnline() bool { return Capable(unix.CAP_SYS_RESOURCE) }

// room is the number of blocks of a device, or 0 if its file system has all that it can use.
func room(loop *os.File) (blocks uint64, err error) {
	size, err := loop.Seek(0, io.SeekEnd)
	if err != nil {
		return 0, err
	}
	var super [1024]byte
	if _, err := loop.ReadAt(super[:], 1024); err != nil {
		return 0, err
	}
	// ext4 leaves a last group out if its own tables would fill most of it.
	const groupBlocks, tailMax = 8 * blockBytes, 2048
	has := uint64(binary.LittleEndian.Uint32(super[0x150:]))<<32 | uint64(binary.LittleEndian.Uint32(super[0x4:]))
	if blocks = uint64(size) / blockBytes; blocks <= has || has%groupBlocks == 0 && blocks-has < tailMax {
		return 0, nil
	}
	return blocks, nil
}

// Grow gives a mounted file system the size of its file.
func Grow(point string) error {
	root, err := openRoot(point)
	if err != nil {
		return err
	}
	defer root.Close()
	source, err := Source(point)
	if err != nil {
		return err
	}
	loop, err := os.Open(source)
	if err != nil {
		return err
	}
	defer loop.Close()
	if err := stretch(loop); err != nil {
		return fmt.Errorf("enlarge %s: %w", source, err)
	}
	blocks, err := room(loop)
	if blocks == 0 {
		return err
	}
	if !growsOnline() {
		return errors.New("holon lacks CAP_SYS_RESOURCE on this node, so the file system grows only when it is next mounted; " +
			"'holon volume move' does that, and so does a reboot")
	}
	const resize = 0x40086610 // EXT4_IOC_RESIZE_FS
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, root.Fd(), resize, uintptr(unsafe.Pointer(&blocks))); errno != 0 {
		return fmt.Errorf("grow the file system: %w; 'dmesg' says more", errno)
	}
	return nil
}

func growOffline(loop *os.File) error {
	if blocks, err := room(loop); blocks == 0 {
		return err
	}
	if status, said, err := fsck(context.Background(), loop.Name(), "-p"); err != nil {
		return err
	} else if status >= uncorrected {
		return fmt.Errorf("e2fsck: %.300s", strings.Join(strings.Fields(said), " "))
	}
	return run(context.Background(), "resize2fs", loop.Name())
}
