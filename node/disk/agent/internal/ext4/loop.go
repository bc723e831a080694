package ext4

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// LoopControl is where the kernel hands out loop devices.
const LoopControl = "/dev/loop-control"

const (
	loopMajor = 7
	loopTries = 100 // another program may take a device that was free
)

// attach returns a loop device for a file. The kernel detaches it when it is neither open nor mounted.
func attach(backing *os.File, name string, flags uint32) (*os.File, error) {
	control, err := os.OpenFile(LoopControl, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer control.Close()
	config := unix.LoopConfig{Fd: uint32(backing.Fd()), Size: blockBytes, Info: unix.LoopInfo64{Flags: flags | unix.LO_FLAGS_AUTOCLEAR}}
	copy(config.Info.File_name[:unix.LO_NAME_SIZE-1], name)
	for try := 1; ; try++ {
		n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return nil, fmt.Errorf("find a free loop device: %w", err)
		}
		loop, err := os.OpenFile(fmt.Sprint("/dev/loop", n), os.O_RDWR, 0)
		if err == nil {
			if err = unix.IoctlLoopConfigure(int(loop.Fd()), &config); err == nil {
				return loop, nil
			}
			loop.Close()
		}
		if try == loopTries || !errors.Is(err, unix.EBUSY) && !errors.Is(err, unix.ENXIO) {
			return nil, fmt.Errorf("attach /dev/loop%d: %w", n, err)
		}
	}
}

// stretch gives a loop device the size of its file.
func stretch(loop *os.File) error {
	if _, err := unix.IoctlLoopGetStatus64(int(loop.Fd())); err != nil { // this has the kernel ask for the file's size
		return err
	}
	return unix.IoctlSetInt(int(loop.Fd()), unix.LOOP_SET_CAPACITY, 0)
}
