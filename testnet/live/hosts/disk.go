package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Hosts share one page cache, so killing their processes loses no write. With Config.Disk, a host's data directory is an ext4 of
// its own on a loop device, mounted only inside the host. A power cut shuts that down as the kernel's own crash tests do, which
// drops what is in the page cache or in an open transaction. Whatever the kernel has already written back stays.

const (
	iocShutdown = 0x8004587d // EXT4_IOC_SHUTDOWN
	noLogFlush  = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH
)

// CheckDisks says what this machine lacks for hosts with disks of their own, and for replicated volumes on them.
func CheckDisks() error {
	for _, device := range []string{"/dev/loop-control", "/dev/fuse"} {
		f, err := os.OpenFile(device, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		f.Close()
	}
	return nil
}

// DiskFile is the host's disk. While the host has no power, it may be copied or replaced.
func (h *Host) DiskFile() string { return h.at("disk.img") }

// DataDir is the daemon's data directory, as the host's own processes name it.
func (h *Host) DataDir() string { return h.at("data") }

// mountDisk formats the disk at the first boot, and replays its journal at later ones.
func (h *Host) mountDisk(ctx context.Context) error {
	const script = `[ -e "$0" ] || { truncate -s "$2" "$0"; mkfs.ext4 -q -b 4096 -m 0 -E nodiscard,lazy_journal_init=1 "$0"; }
		mount -o loop,noinit_itable "$0" "$1"; chmod 700 "$1"; rm -rf "$1/lost+found"`
	if h.fabric.cfg.Disk == 0 {
		return nil
	}
	if _, err := h.Enter(ctx, "", "sh", "-ec", script, h.DiskFile(), h.DataDir(), fmt.Sprint(h.fabric.cfg.Disk)); err != nil {
		return err
	}
	var err error
	h.disk, err = os.Open(filepath.Join("/proc", h.first.id(), "root", h.DataDir()))
	return err
}

// FailDisk drops what is not synced, and has the disk answer everything with an error until the next boot.
func (h *Host) FailDisk() error {
	if h.disk == nil {
		return fmt.Errorf("%s has no power, or no disk of its own", h.Name)
	}
	return os.NewSyscallError("shut the disk down", unix.IoctlSetPointerInt(int(h.disk.Fd()), iocShutdown, noLogFlush))
}

// Blackout cuts the power of some hosts in the same moment. None of them gets a word out after the first disk has stopped.
func Blackout(ctx context.Context, hosts ...*Host) error {
	if err := Each(hosts, func(h *Host) error { return h.fallSilent(ctx) }); err != nil {
		return err
	}
	return Each(hosts, func(h *Host) error { return h.PowerCut(ctx) })
}

// fallSilent takes the link down until the next boot. Otherwise the kernel would close the connections of the dying processes.
func (h *Host) fallSilent(ctx context.Context) error {
	if !h.first.running() {
		return nil
	}
	_, err := h.fabric.enter(ctx, "", "ip", "link", "set", h.Name, "down")
	return err
}

// dropDisk is the first half of a power cut. The end of the host's processes then closes their FUSE connections, which frees
// whoever waits for a replicated volume.
func (h *Host) dropDisk(ctx context.Context) error {
	if h.disk == nil {
		return nil
	}
	err := errors.Join(h.fallSilent(ctx), h.FailDisk(), h.disk.Close())
	h.disk = nil
	return err
}

// awaitDisk waits until the kernel has let go of the disk. Until then, a mount would get the dead file system again.
func (h *Host) awaitDisk(ctx context.Context) error {
	if h.fabric.cfg.Disk == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	for {
		loops, err := filepath.Glob("/sys/block/loop*/loop/backing_file")
		loops = slices.DeleteFunc(loops, func(loop string) bool {
			file, _ := os.ReadFile(loop) // empty: it is gone
			return !strings.HasPrefix(string(file), h.at()+"/")
		})
		if len(loops) == 0 {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s has no power, and still has %v", h.Name, loops)
		case <-time.After(lookEvery):
		}
	}
}

// Mounts lists the mount points below the host's data directory.
func (h *Host) Mounts() (points []string, err error) {
	table, err := os.ReadFile(filepath.Join("/proc", h.first.id(), "mountinfo"))
	for line := range strings.Lines(string(table)) {
		if point := strings.Fields(line)[4]; strings.HasPrefix(point, h.DataDir()+"/") {
			points = append(points, point)
		}
	}
	return points, err
}
