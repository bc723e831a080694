package daemon

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"holon/cmd/holon/local"
	"holon/node"
	diskagent "holon/node/disk/agent"
	"holon/p2p/ports"
	"holon/runtime/podman"
	"holon/runtime/process"
)

// DiskVerb is the first argument of a disk process: this program also serves replicated volumes, in a process that outlives the daemon.
const DiskVerb = diskagent.Verb

const (
	diskLog        = "disk.log"
	diskEndTimeout = diskagent.UnmountPatience + 15*time.Second
)

// RunDisk is a disk process, and returns its exit status.
func RunDisk(args []string, version string) int {
	return diskagent.Main(args, version, func(dataDir string) {
		if err := local.WriteProcess(filepath.Join(dataDir, local.DiskPIDName)); err != nil { // a full disk must not keep it from serving
			fmt.Fprintln(os.Stderr, err)
		}
	})
}

// diskEngine says how this node runs a disk process, should it need one.
func (d *daemon) diskEngine() (*node.DiskEngine, error) {
	o := &d.options
	self, err := os.Executable()
	e := &node.DiskEngine{
		Dirs: diskagent.DirsOf(o.dataDir), Program: self, Version: o.version, Port: ports.Disk, Advertise: o.advertise,
		Start: func() error { return d.startBeside(diskLog, DiskVerb, o.dataDir) },
		Kept:  process.KeptIn(local.ProcessDir(o.dataDir)),
	}
	if o.runtime == "podman" {
		e.Kept = podman.KeptIn(local.PodmanDir(o.dataDir))
	}
	if o.local() { // it is not to be reached from other machines
		if e.Listen, _ = netip.ParseAddr(o.hostIP); !e.Listen.IsLoopback() {
			e.Listen = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
	}
	return e, err
}

// closeDisks ends the disk process of a node whose pods have stopped; else its volumes stay mounted.
func (d *daemon) closeDisks() {
	if !d.left.Load() && !d.node.Emptied() && !d.halting {
		return
	}
	if err := endDisks(context.Background(), d.options.dataDir); err != nil {
		d.log.Warn("replicated volumes may still be mounted", "error", err)
	}
}

// failHeld keeps pods from waiting for the copies of their volumes, until stop is called.
func failHeld(ctx context.Context, dataDir string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { diskagent.DirsOf(dataDir).FailHeld(ctx) })
	return func() { cancel(); watching.Wait() }
}

func endDisks(ctx context.Context, dataDir string) error {
	ctx, cancel := context.WithTimeout(ctx, diskEndTimeout)
	defer cancel()
	if err := diskagent.DirsOf(dataDir).End(ctx); err != nil {
		return fmt.Errorf("cannot stop the disk process: %w; see %s", err, filepath.Join(dataDir, diskLog))
	}
	return nil
}
