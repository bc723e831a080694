// Package nfs mounts the NFS volumes of pods, each at DIR/RUN/VOLUME, and shows them to the runtime as paths of the host.
// So no runtime fills, chowns, measures or removes what is in them, and this package removes only empty directories.
//
// A call that touches a share hangs for as long as its server is away, and nothing can cancel it. Each such call therefore
// has a goroutine that is left behind when its time is up. Those are the only ones that a node does not wait for.
package nfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"holon/runtime"
)

const (
	reachLimit   = 3 * time.Second  // to connect to a server, and for a mounted share to answer
	mountLimit   = 30 * time.Second // for mount(8)
	unmountLimit = 10 * time.Second
	callsMax     = 256 // under way or left behind
)

// Mounter has the mounts of one node.
type Mounter struct {
	dir  string
	host host

	mu    sync.Mutex
	calls map[string]bool        // under way or left behind, by what they are about
	used  map[runtime.RunID]bool // since this daemon started, until Sweep
	swept bool
}

// New returns a Mounter that makes dir when the first pod needs it.
func New(dir string) *Mounter {
	return &Mounter{dir: dir, host: thisHost{}, calls: map[string]bool{}, used: map[runtime.RunID]bool{}}
}

// With mounts the shares of a pod, or makes sure that they still answer, and then calls start with a spec that has
// their mount points. They stay mounted until Release, also if start fails.
func (m *Mounter) With(ctx context.Context, spec runtime.Spec, info runtime.Info, start func(runtime.Spec) error) error {
	if !slices.ContainsFunc(spec.Volumes, func(v runtime.Volume) bool { return v.NFS != nil }) {
		return start(spec)
	}
	if !m.host.privileged() || info.Name == "podman" && !info.Routable {
		return &runtime.Error{
			Kind: runtime.CannotMount, Op: "mount NFS", Err: errors.New("that needs a node that runs as root, with its containers on the same host"),
			Next: "or mount the share on the host, and use a hostPath",
		}
	}
	m.mu.Lock()
	if !m.swept {
		m.used[spec.ID] = true
	}
	m.mu.Unlock()
	spec.Volumes = slices.Clone(spec.Volumes) // the core's are shared
	for i := range spec.Volumes {
		v := &spec.Volumes[i]
		if v.NFS == nil {
			continue
		}
		if !filepath.IsLocal(v.Name) || !filepath.IsLocal(string(spec.ID)) {
			return &runtime.Error{Kind: runtime.BadSpec, Op: "mount volume " + v.Name, Err: errors.New("its name is not a file name")}
		}
		point := filepath.Join(m.dir, string(spec.ID), v.Name)
		if err := m.ensure(ctx, shareOf(v), point); err != nil {
			return err
		}
		v.NFS, v.HostPath = nil, &runtime.HostPath{Path: point, Type: "Directory"}
	}
	err := m.detached(ctx, "start "+string(spec.ID), 0, func(context.Context) error { return start(spec) })
	if errors.Is(err, errSilent) {
		return &runtime.Error{Kind: runtime.BadMount, Op: "start pod " + spec.Name, Err: err, Next: checkServer}
	}
	return err
}

const checkServer = "check that it is up and that this node may reach it; holon keeps trying"

func (m *Mounter) ensure(ctx context.Context, s share, point string) error {
	failed := func(kind runtime.Kind, err error, next string) error {
		return &runtime.Error{Kind: kind, Op: "mount " + s.source(), Err: err, Next: next}
	}
	mounted, err := m.host.mounted(point)
	if err != nil {
		return failed(runtime.BadMount, err, "")
	}
	if mounted {
		err := m.detached(ctx, point, reachLimit, func(context.Context) error { return m.host.look(point) })
		if err == nil {
			return nil
		}
		if errors.Is(err, errSilent) {
			return failed(runtime.BadMount, err, checkServer)
		}
		// A stale handle, say: the export was made anew.
		if err := m.detached(ctx, point, unmountLimit, func(context.Context) error { return m.host.unmount(point) }); err != nil {
			return failed(runtime.BadMount, err, checkServer)
		}
	}
	address, err := s.reach(ctx)
	if err != nil {
		return failed(runtime.BadMount, fmt.Errorf("%w (%w)", errSilent, err), checkServer)
	}
	if err := os.MkdirAll(point, 0o700); err != nil {
		return failed(runtime.BadMount, err, "")
	}
	err = m.detached(ctx, point, mountLimit, func(ctx context.Context) error { return m.host.mount(ctx, s.arguments(address, point)) })
	if err == nil { // or the pod would write into the node's own disk
		if mounted, err = m.host.mounted(point); err == nil && !mounted {
			err = errors.New("mount has ended without an error, but nothing is mounted")
		}
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errSilent):
		return failed(runtime.BadMount, err, checkServer)
	case !m.host.hasClient():
		return failed(runtime.CannotMount, fmt.Errorf("this node's kernel has no NFS client (%w)", err), "install nfs-common, and see whether 'modprobe nfs' works")
	}
	return failed(runtime.BadMount, err, "check that the server exports this path to this node, and that nfs-common is installed here")
}

var errSilent = errors.New("the NFS server does not answer")

// detached runs f until it ends, ctx does or a limit is over; 0 is none. While an earlier call about the same thing hangs, it fails at once.
func (m *Mounter) detached(ctx context.Context, about string, limit time.Duration, f func(context.Context) error) error {
	m.mu.Lock()
	hangs := m.calls[about] || len(m.calls) >= callsMax
	if !hangs {
		m.calls[about] = true
	}
	m.mu.Unlock()
	if hangs {
		return errSilent
	}
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	done := make(chan error, 1)
	go func() {
		err := f(ctx)
		m.mu.Lock()
		delete(m.calls, about)
		m.mu.Unlock()
		done <- err
	}()
	select {
	case err := <-done:
		if err == nil || ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
	}
	return errSilent
}

// Release unmounts the shares of a pod that has stopped. It does not wait for a server that is away: the kernel takes the
// mounts out of the tree at once, and finishes when the server is back.
func (m *Mounter) Release(ctx context.Context, run runtime.RunID) error {
	if !filepath.IsLocal(string(run)) {
		return nil
	}
	dir := filepath.Join(m.dir, string(run))
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	errs := make([]error, len(entries))
	var all sync.WaitGroup
	for i, e := range entries {
		all.Go(func() { errs[i] = m.release(ctx, filepath.Join(dir, e.Name())) })
	}
	all.Wait()
	if err = errors.Join(append(errs, err)...); err == nil {
		err = os.Remove(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("unmount the NFS volumes in %s: %w", dir, err)
	}
	return nil
}

func (m *Mounter) release(ctx context.Context, point string) error {
	failure := m.detached(ctx, "unmount "+point, unmountLimit, func(context.Context) error { return m.host.unmount(point) })
	if mounted, err := m.host.mounted(point); err != nil || mounted {
		return errors.Join(errors.New(point+" is still mounted"), failure, err)
	}
	return os.Remove(point)
}

// Sweep releases, the first time that it is called, what a killed daemon has mounted for pods that it never made.
func (m *Mounter) Sweep(ctx context.Context, pods []runtime.Status) (err error) {
	m.mu.Lock()
	var left []runtime.RunID
	if !m.swept {
		entries, _ := os.ReadDir(m.dir) // most nodes have none
		for _, e := range entries {
			id := runtime.RunID(e.Name())
			if !m.used[id] && !slices.ContainsFunc(pods, func(p runtime.Status) bool { return p.ID == id }) {
				left = append(left, id)
			}
		}
	}
	m.swept, m.used = true, nil
	m.mu.Unlock()
	errs := make([]error, len(left))
	var all sync.WaitGroup
	for i, id := range left {
		all.Go(func() { errs[i] = m.Release(ctx, id) })
	}
	all.Wait()
	return errors.Join(errs...)
}
