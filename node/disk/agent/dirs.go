// Package agent is the engine of replicated volumes: the disk process, which outlives its node's daemon, and what the daemon and the
// commands need to start it, talk to it and end it.
//
// The process serves each volume of which its node is the primary to a loop device, and streams the writes to the processes of the
// other nodes. It may be killed at any moment: a shell keeps its descriptors and starts it again, and all else that it needs is in
// a directory in memory. An update is such a restart.
package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"holon/node/disk"
	"holon/node/disk/agent/internal/ext4"
	"holon/node/disk/agent/internal/fuse"
	"holon/node/disk/agent/internal/holder"
	"holon/node/disk/agent/internal/image"
	"holon/runtime"
)

// What the engine has in a data directory.
const (
	ImagesName = "disks"
	MountsName = "mounts"
)

// And in its directory in memory.
const (
	socketName  = "control.sock"
	savedName   = "orders.json"
	volumesName = "volumes"

	draftPrefix = ".new-"
)

// Dirs is where the engine of one node has its files.
type Dirs struct {
	Data string // the node's data directory
	Run  string // on a tmpfs; empty: the host has none
}

// DirsOf finds those of a data directory.
func DirsOf(dataDir string) Dirs {
	if real, err := filepath.EvalSymlinks(dataDir); err == nil { // the kernel names mounts by their real paths
		dataDir = real
	}
	return Dirs{Data: dataDir, Run: runtime.MemoryDir(filepath.Join(dataDir, ImagesName))}
}

func (d Dirs) images() image.Store        { return image.Store(filepath.Join(d.Data, ImagesName)) }
func (d Dirs) point(volume string) string { return filepath.Join(d.Data, MountsName, volume) }
func (d Dirs) runOf(volume string) string { return filepath.Join(d.Run, volumesName, volume) }

// Files is the directory with a volume's files. It exists only while the volume is mounted.
func (d Dirs) Files(volume string) string { return filepath.Join(d.point(volume), ext4.Data) }

// ImageFile is the file that has a volume's file system.
func (d Dirs) ImageFile(volume string) string { return d.images().File(volume) }

// Volumes names those that have an image here.
func (d Dirs) Volumes() ([]string, error) { return d.images().List() }

// Has reports whether a volume has an image here.
func (d Dirs) Has(volume string) bool { return d.images().Has(volume) }

// Label reads that of an image from the disk.
func (d Dirs) Label(volume string) (disk.Label, error) { return d.images().Peek(volume) }

// Free is how many bytes further images may take.
func (d Dirs) Free() int64 { return d.images().Free() }

// Draft makes a formatted image with what fill writes to a directory. An Adopt gives it its name; either way, Discard has to follow.
// It fails with syscall.ENOSPC if the disk has no room.
func (d Dirs) Draft(ctx context.Context, volume string, size int64, fill func(dir string) error) (draft string, err error) {
	return d.images().Draft(draftPrefix, volume, size, func(f *os.File) error { return ext4.Make(ctx, f, fill) })
}

// Discard deletes a draft unless it has been adopted.
func (d Dirs) Discard(draft string) error { return errors.Join(d.images().Remove(draft), d.Sweep()) }

// DiscardDrafts deletes those that a crash has left.
func (d Dirs) DiscardDrafts() error { return d.images().RemoveDrafts(draftPrefix) }

// Sweep frees the space of removed images. That may take a while, so the process leaves it to its caller.
func (d Dirs) Sweep() error { return d.images().Sweep() }

// Running reports whether there is a process, or one is about to be back. If not, no volume is mounted and working.
func (d Dirs) Running() bool { return d.checkRun() == nil && holder.Present(d.Run) }

var errNoMemory = errors.New("this host has no tmpfs at /run or /dev/shm; mount one")

// checkRun refuses a directory that another user has made, as anybody can in /dev/shm.
func (d Dirs) checkRun() error {
	if d.Run == "" {
		return errNoMemory
	}
	info, err := os.Lstat(d.Run)
	if err != nil {
		return err
	}
	if !info.IsDir() || info.Mode().Perm() != 0o700 || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return fmt.Errorf("%s is not a private directory of holon; remove it", d.Run)
	}
	return nil
}

// Unable says why this host cannot serve replicated volumes, and what to do about it; empty if it can.
func (d Dirs) Unable() string {
	ids, _ := os.ReadFile("/proc/self/uid_map") // missing without user namespaces
	if os.Geteuid() != 0 || len(ids) > 0 && !strings.Contains(string(ids), "4294967295") || !ext4.Capable(unix.CAP_SYS_ADMIN) {
		return "holon does not run as the host's root there, which mounting needs; start it with sudo"
	}
	for _, need := range [][2]string{{fuse.DevicePath, "fuse"}, {ext4.LoopControl, "loop"}} {
		f, err := os.OpenFile(need[0], os.O_RDWR, 0)
		if err != nil {
			return fmt.Sprintf("%v; run 'modprobe %s', or give the device to the container in which holon runs", err, need[1])
		}
		f.Close()
	}
	if _, err := ext4.Tool("mkfs.ext4"); err != nil {
		return err.Error()
	}
	if d.Run == "" {
		return errNoMemory.Error()
	}
	return ""
}

// Kill does to the engine what a power cut would: its processes end, all I/O on its volumes fails, and they are unmounted.
func (d Dirs) Kill(ctx context.Context) error {
	ours := d.checkRun() == nil
	if ours {
		if err := holder.Kill(ctx, d.Run); err != nil {
			return err
		}
	}
	points, err := os.ReadDir(d.point(""))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	for _, point := range points {
		err = errors.Join(err, ext4.Drop(d.point(point.Name())))
	}
	if err != nil || !ours {
		return err
	}
	return os.RemoveAll(d.Run)
}
