//go:build remote

package podman

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"holon/runtime"
	"holon/runtime/internal/freezer"
)

const (
	// lookLimit bounds a request that only reads; a service that takes longer
	// counts as down.
	lookLimit = 30 * time.Second
	// changeLimit bounds a request that creates, starts or removes.
	changeLimit        = 2 * time.Minute
	defaultPullTimeout = 10 * time.Minute
)

// Runtime is a runtime.Runtime on one Podman service.
type Runtime struct {
	cfg       Config
	link      *link
	locks     keyedLocks
	seen      memory
	pulse     pulse // fired together with changes, for followers of logs
	litter    litter
	suspended freezer.Pods
	changes   chan struct{}
	life      context.Context
	stop      context.CancelFunc
	done      sync.WaitGroup

	running atomic.Pointer[[]runningPod] // at the last call of Pods

	linger      atomic.Int64 // see learnLinger; 0: not known yet
	logsAdopted atomic.Bool

	networkMu sync.Mutex // pods are made side by side, their network once
	bridgeMu  sync.Mutex // and its bridge gets one address

	infoMu    sync.Mutex
	described *description
}

var _ runtime.Runtime = (*Runtime)(nil)

// New returns a Runtime. It succeeds while the service is down: Info and all
// other methods then fail with Unavailable until it is back. ctx bounds New,
// not the Runtime; end that with Close.
func New(_ context.Context, cfg Config) (*Runtime, error) {
	if cfg.Node == "" || cfg.Cluster == "" || !filepath.IsAbs(cfg.Dir) {
		return nil, &runtime.Error{
			Kind: runtime.BadSpec, Op: "use Podman",
			Err: fmt.Errorf("node %q, cluster %q and directory %q: none may be empty, and the directory must be absolute", cfg.Node, cfg.Cluster, cfg.Dir),
		}
	}
	if cfg.LogBytesMax == 0 {
		cfg.LogBytesMax = DefaultLogBytesMax
	}
	if cfg.PullTimeout == 0 {
		cfg.PullTimeout = defaultPullTimeout
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	life, stop := context.WithCancel(context.Background())
	r := &Runtime{
		cfg:     cfg,
		link:    newLink(cfg.URL),
		changes: make(chan struct{}, 1),
		life:    life,
		stop:    stop,
	}
	r.suspended.Memory = cfg.memory()
	r.done.Go(func() { r.watch(life) })
	_ = os.MkdirAll(logLinksIn(cfg.Dir), 0o700) // keepLog reports it if this fails
	r.done.Go(func() { KeepLogs(life, cfg.Dir, cfg.Logger) })
	return r, nil
}

// Close stops watching and drops the connection. Pods go on running.
func (r *Runtime) Close() error {
	r.infoMu.Lock() // so that no description begins from now on
	r.stop()
	r.infoMu.Unlock()
	r.done.Wait()
	r.litter.sweepAll()
	r.link.close()
	return nil
}

// Changes implements runtime.Runtime.
func (r *Runtime) Changes() <-chan struct{} { return r.changes }

// hint says that Pods may have changed.
func (r *Runtime) hint() {
	r.pulse.fire()
	select {
	case r.changes <- struct{}{}:
	default: // one is waiting already
	}
}

func (r *Runtime) look(ctx context.Context, op string, f func(context.Context) error) error {
	return r.link.call(ctx, lookLimit, op, f)
}

func (r *Runtime) change(ctx context.Context, op string, f func(context.Context) error) error {
	return r.link.call(ctx, changeLimit, op, f)
}
