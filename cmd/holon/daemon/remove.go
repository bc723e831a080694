package daemon

// Cleaning up after a node whose daemon is not running. Every step can be repeated.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"holon/cmd/holon/local"
	"holon/crdt/badger"
	"holon/crdt/state"
	"holon/node"
	diskagent "holon/node/disk/agent"
	"holon/node/network/agent"
	"holon/runtime"
	"holon/runtime/podman"
	"holon/runtime/process"
)

const (
	// stopGrace is Kubernetes' default. A pod's own grace period is in the database, which only a daemon reads.
	stopGrace   = 30 * time.Second
	stopsAtOnce = 16
)

// locked keeps daemons out of the data directory while it runs f.
func (n *LocalNode) locked(f func() error) error {
	if err := os.MkdirAll(n.path(node.StateDir), 0o700); err != nil {
		return err
	}
	done, err := badger.Hold(n.path(node.StateDir))
	if err != nil {
		return err
	}
	return errors.Join(f(), done())
}

// StopPods ends what outlives a daemon: the pods, the disk process with its mounts, and the network process with its devices, routes and rules.
func (n *LocalNode) StopPods(ctx context.Context) error {
	return n.locked(func() error { return n.stopPods(ctx) })
}

// Leave ends the membership of a stopped node on this side. Its database is set aside, and its volumes stay.
func (n *LocalNode) Leave(ctx context.Context) error {
	if err := n.StopService(); err != nil {
		return err
	}
	return n.locked(func() error {
		if err := n.stopPods(ctx); err != nil {
			return err
		}
		if err := node.Depart(n.Dir, node.Departure{}); err != nil {
			return err
		}
		return node.Retire(n.Dir)
	})
}

func (n *LocalNode) stopPods(ctx context.Context) error {
	id, err := node.LastIdentity(n.Dir)
	if err != nil && !errors.Is(err, node.ErrNoIdentity) {
		return err
	}
	stopped := failHeld(ctx, n.Dir)
	err = errors.Join(n.stopProcesses(ctx, id), n.stopContainers(ctx, id))
	if stopped(); err != nil {
		return err
	}
	if err := local.RemoveLeases(n.Dir); err != nil {
		return err
	}
	if err := errors.Join(node.UnmountShares(ctx, n.Dir), endDisks(ctx, n.Dir)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, stopGrace)
	defer cancel()
	if err := agent.End(ctx, n.path(local.NetworkSocketName)); err != nil {
		return fmt.Errorf("cannot stop the network process: %w; see %s", err, n.path(networkLog))
	}
	var p local.Process
	if err := local.ReadJSON(n.path(local.NetworkPIDName), &p); err != nil {
		return ignoreMissing(err)
	}
	return p.Wait(ctx)
}

func (n *LocalNode) stopProcesses(ctx context.Context, id node.Identity) error {
	dir := local.ProcessDir(n.Dir)
	pods, err := process.PodsIn(dir)
	if err == nil && pods > 0 && id.Name != "" {
		err = n.withRuntime(ctx, "process", id, func(r runtime.Runtime) error { return stopAll(ctx, r) })
	}
	if err != nil {
		return err
	}
	return process.Clean(dir)
}

// stopContainers fails unless Podman confirms the end of every pod that has files here.
func (n *LocalNode) stopContainers(ctx context.Context, id node.Identity) error {
	dir := local.PodmanDir(n.Dir)
	if !exists(dir) {
		return nil
	}
	pods, err := podman.PodsIn(dir)
	if err != nil {
		return err
	}
	err = n.withRuntime(ctx, "podman", id, func(r runtime.Runtime) error {
		if err := stopAll(ctx, r); err != nil || !agent.ClaimsPodNetwork(n.path(local.NetworkSocketName)) {
			return err
		}
		return r.(*podman.Runtime).RemoveNetwork(ctx)
	})
	if err != nil && (pods > 0 || runtime.KindOf(err) != runtime.Unavailable) {
		return fmt.Errorf("cannot remove this node's pods from Podman: %w; start Podman or name it with --podman-url, and try again. "+
			"If Podman is gone for good, move %s away", err, dir)
	}
	return runtime.ForgetMemory(runtime.MemoryDir(dir), "")
}

// withRuntime opens a runtime as the daemon would.
func (n *LocalNode) withRuntime(ctx context.Context, kind string, id node.Identity, f func(runtime.Runtime) error) error {
	d := &daemon{options: options{dataDir: n.Dir, runtime: kind, podmanURL: n.podmanURL}, identity: id, log: slog.New(slog.DiscardHandler)}
	if err := d.openRuntime(ctx); err != nil {
		return err
	}
	return errors.Join(f(d.runtime), d.runtime.Close())
}

func stopAll(ctx context.Context, r runtime.Runtime) error {
	pods, err := r.Pods(ctx)
	if err != nil {
		return err
	}
	var stopping errgroup.Group
	stopping.SetLimit(stopsAtOnce)
	for _, pod := range pods {
		stopping.Go(func() error { return r.StopPod(ctx, pod.ID, stopGrace) })
	}
	return stopping.Wait()
}

// HasData reports whether a node has ever used the directory. Names such as "state" or "images" do not prove that.
func (n *LocalNode) HasData() bool {
	_, err := node.LastIdentity(n.Dir)
	return err == nil || badger.Exists(n.path(node.StateDir))
}

// Volume is the data of a claim on this machine.
type Volume struct {
	Name  string
	Bytes int64
}

// Volumes lists the volumes of both runtimes.
func (n *LocalNode) Volumes() (volumes []Volume, err error) {
	for _, kept := range []runtime.Kept{podman.KeptIn(local.PodmanDir(n.Dir)), process.KeptIn(local.ProcessDir(n.Dir))} {
		names, err := kept.List()
		if err != nil {
			return nil, err
		}
		for _, name := range slices.DeleteFunc(names, state.Replicated) { // those are links
			size, err := kept.Size(name)
			if ignoreMissing(err) != nil {
				return nil, err
			}
			volumes = append(volumes, Volume{name, size})
		}
	}
	dirs := diskagent.DirsOf(n.Dir)
	images, err := dirs.Volumes()
	for _, name := range images {
		label, _ := dirs.Label(name) // a damaged one is listed without its size
		volumes = append(volumes, Volume{name, label.Size})
	}
	return volumes, err
}

// Snapshots counts the copies of the cluster's state that the node keeps.
func (n *LocalNode) Snapshots() int {
	files, _ := os.ReadDir(n.path(node.SnapshotsDir)) // most nodes have no such directory
	return len(files)
}

// ownFiles is all that holon puts into a data directory. The identity is last, so a deletion that was cut short can go on.
// Nothing else is deleted: `--data-dir /srv` must not cost the user /srv.
var ownFiles = slices.Concat([]string{
	local.PodmanDir(""), local.ProcessDir(""), local.LeasesName, local.SocketName, local.PIDFileName, local.KubeconfigName,
	local.NetworkPIDName, networkLog, meshDir, foundingFile, rejoiningFile, enabledSocketFile, podmanURLFile,
	local.DiskPIDName, diskLog, diskagent.MountsName, diskagent.ImagesName,
}, agent.Files(local.NetworkSocketName), node.Files())

// Delete removes the node's files, and the data directory unless it has others, which it names. The pods must have stopped.
func (n *LocalNode) Delete() (foreign []string, err error) {
	err = n.locked(func() error {
		entries, err := os.ReadDir(n.Dir)
		if err != nil {
			return err
		}
		if err := errors.Join(local.RemoveLeases(n.Dir), endDisks(context.Background(), n.Dir)); err != nil {
			return err
		}
		var halfWritten []string
		for _, e := range entries {
			switch {
			case slices.Contains(ownFiles, e.Name()):
			case isHalfWritten(e.Name()):
				halfWritten = append(halfWritten, e.Name())
			default:
				foreign = append(foreign, e.Name())
			}
		}
		for _, name := range slices.Concat(halfWritten, ownFiles) {
			if err := runtime.RemoveAll(n.path(name)); err != nil {
				return err
			}
		}
		return nil
	})
	_ = syscall.Rmdir(n.Dir) // fails if it is not empty, a mount point or a link
	return foreign, err
}

// isHalfWritten recognises what a crash leaves of a file that is replaced by renaming: .NAME-123 or .NAME.123.
func isHalfWritten(name string) bool {
	stem := strings.TrimRight(name, "0123456789")
	return stem != name && slices.ContainsFunc(ownFiles, func(own string) bool { return stem == "."+own+"-" || stem == "."+own+"." })
}
