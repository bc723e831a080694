// Package host samples the machine that a node runs on. A Monitor reports its runtime, disk and addresses to the
// core; a Meter measures what it and its pods use.
package host

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/names"
	"holon/node/network"
	"holon/runtime"
)

// hostResolver is where this host says how it looks names up.
const hostResolver = "/etc/resolv.conf"

// Pace of asking the runtime how it is.
const (
	hostEvery   = 5 * time.Second
	hostRetry   = time.Second // while the runtime does not answer
	infoTimeout = 10 * time.Second
)

// MonitorConfig is what a Monitor needs of its node.
type MonitorConfig struct {
	Facts     core.Host // what is known at the start
	DataDir   string
	Runtime   runtime.Runtime
	Network   network.Network // nil: there is no data path
	Spare     func(dirs ...string) core.Spare
	Volumes   runtime.VolumeStore               // nil: its free space is not known
	Devices   func(*runtime.Info) []core.Device // nil: it has none
	DiskError func() string                     // why the store takes no writes; empty: it does
	Tell      func(context.Context, core.Event) bool
}

// Monitor keeps the description of this host up to date, and reports it to the core.
type Monitor struct {
	cfg   MonitorConfig
	again chan struct{}
	syncs syncs // owned by the caller of TimeSync

	mu       sync.Mutex
	current  core.Host
	troubles map[string][]state.Trouble // by source
}

// NewMonitor returns a Monitor that knows only cfg.Facts until it runs.
func NewMonitor(cfg MonitorConfig) *Monitor {
	return &Monitor{cfg: cfg, current: cfg.Facts, again: make(chan struct{}, 1)}
}

// Current is the latest description. Do not change its slices.
func (m *Monitor) Current() core.Host {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

// Update changes the description, and has it reported soon.
func (m *Monitor) Update(change func(*core.Host)) {
	m.mu.Lock()
	change(&m.current)
	m.mu.Unlock()
	m.Poke()
}

// Poke asks for a new report soon.
func (m *Monitor) Poke() {
	select {
	case m.again <- struct{}{}:
	default:
	}
}

// Run reports the host to the core until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	select {
	case <-m.again: // the first report covers earlier updates
	default:
	}
	for {
		wait := hostEvery
		h := m.lookAtHost(ctx)
		m.noteSpace(h.Spare)
		if h.RuntimeError != "" || h.DiskError != "" || h.Runtime.Name == "" {
			wait = hostRetry
		}
		if !m.cfg.Tell(ctx, core.HostChanged{Host: h}) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-m.again:
		case <-time.After(wait):
		}
	}
}

func (m *Monitor) lookAtHost(ctx context.Context) core.Host {
	ctx, cancel := context.WithTimeout(ctx, infoTimeout)
	defer cancel()
	info, err := m.cfg.Runtime.Info(ctx)
	resolver, unread := os.ReadFile(hostResolver)
	// All that may wait for a disk comes before the lock, which the health watch needs.
	storage := info.Storage
	if err != nil {
		storage = m.Current().Runtime.Storage
	}
	spare := m.cfg.Spare(m.cfg.DataDir, storage)
	spare.Volumes = m.volumeSpace(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	h := &m.current
	h.Wall = time.Now().UnixMilli()
	h.RuntimeError, h.DiskError = "", m.cfg.DiskError()
	switch {
	case err == nil:
		h.Runtime = info
	case !errors.Is(err, runtime.ErrSlow): // else the node is still starting, which moves no pods
		h.RuntimeError = err.Error()
	}
	if unread == nil {
		h.Resolver = runtime.DNS(names.ParseResolver(string(resolver)))
	}
	if m.cfg.Devices != nil && h.Runtime.Name != "" && !h.Witness {
		h.Devices = m.cfg.Devices(&h.Runtime)
	}
	h.Enforcement = m.enforcement(&h.Runtime)
	h.Spare = spare
	return *h
}

// volumeSpace is zero if it cannot be measured, which the core takes for unknown.
func (m *Monitor) volumeSpace(ctx context.Context) core.Gauge {
	if m.cfg.Volumes == nil {
		return core.Gauge{}
	}
	space, err := m.cfg.Volumes.Space(ctx)
	if err != nil {
		return core.Gauge{}
	}
	return core.Gauge(space)
}

// enforcement says whether this node can enforce NetworkPolicies.
func (m *Monitor) enforcement(info *runtime.Info) state.Enforcement {
	kernel, carried := m.cfg.Network.(interface{ CanEnforce() error })
	switch {
	case m.cfg.Facts.Witness:
		return state.Enforcement{Reason: "it is a witness, which runs no pods"}
	case info.Name == "":
		return state.Enforcement{Reason: "its runtime has not answered yet"}
	case info.Name == "process":
		return state.Enforcement{Reason: "its pods are processes in the host's network"}
	case !info.Routable:
		return state.Enforcement{Reason: "its Podman is rootless, or on another host"}
	case !carried:
		return state.Enforcement{Reason: "it has no network process, which needs root"}
	}
	if err := kernel.CanEnforce(); err != nil {
		return state.Enforcement{Reason: err.Error()}
	}
	return state.Enforcement{Able: true}
}
