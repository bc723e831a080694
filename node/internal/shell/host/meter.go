package host

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// Pace of measuring. The Meter measures nothing while nobody asks; who asks first waits for
// the shortest window.
const (
	usageWindowMin = time.Second
	usageWindowMax = 2 * time.Minute  // an older sample begins no window
	usageFresh     = 10 * time.Second // how long an answer is given again
)

// MeterConfig is what a Meter needs of its node.
type MeterConfig struct {
	Node    string
	Log     *slog.Logger
	Now     func() core.Instant
	Host    func() (HostUsage, error)
	Runtime runtime.Runtime
	Peers   *peers.Peers
	Tell    func(context.Context, core.Event) bool
}

// Meter tells what this node uses. CPU is a rate: a window goes from one sample to the
// next, which is usually the next time that somebody asks.
type Meter struct {
	cfg MeterConfig

	running  map[container]bool // only Notice uses it
	observed atomic.Pointer[[]runtime.Status]
	outdated atomic.Bool // a container has started since the last sample

	turn   chan struct{} // holds one token; whoever has it may use the fields below
	last   *usageSample
	answer *usageWindow // that ends with last
}

type container struct {
	run  runtime.RunID
	name string
}

// usageSample is what had been used at an instant.
type usageSample struct {
	at   core.Instant
	wall time.Time // for display
	host HostUsage
	pods []runtime.PodUsage
	err  error // why pods is not known
}

// usageWindow is what has been used between two samples.
type usageWindow struct {
	holonv1.NodeUsage
	err error // why its Runs are not known
}

// NewMeter returns a Meter that answers other nodes.
func NewMeter(cfg MeterConfig) *Meter {
	m := &Meter{cfg: cfg, turn: make(chan struct{}, 1)}
	m.turn <- struct{}{}
	m.call().Serve(cfg.Peers)
	return m
}

// Notice keeps an answer from being given again once it lacks a container that runs. Calls must not overlap.
func (m *Meter) Notice(pods []runtime.Status) {
	running := make(map[container]bool, len(m.running))
	for _, p := range pods {
		for _, c := range p.Containers {
			if c.State != runtime.Running {
				continue
			}
			key := container{p.ID, c.Name}
			running[key] = true
			if !m.running[key] {
				m.outdated.Store(true)
			}
		}
	}
	m.running = running
	own := slices.Clone(pods) // the core gets the original
	for i := range own {
		own[i].Containers = slices.Clone(own[i].Containers)
	}
	m.observed.Store(&own)
}

// Observed are the pods of the last Notice. Do not change them.
func (m *Meter) Observed() []runtime.Status {
	if pods := m.observed.Load(); pods != nil {
		return *pods
	}
	return nil
}

// measure returns the usage in a window that has just ended, or that did a moment ago.
func (m *Meter) measure(ctx context.Context) (usageWindow, error) {
	select {
	case <-m.turn:
	case <-ctx.Done():
		return usageWindow{}, ctx.Err()
	}
	defer func() { m.turn <- struct{}{} }()
	if m.last != nil && m.cfg.Now()-m.last.at > usageWindowMax {
		m.last, m.answer = nil, nil
	}
	if m.answer != nil && m.cfg.Now()-m.last.at < usageFresh && !m.outdated.Load() {
		return *m.answer, nil
	}
	if m.last == nil {
		if err := m.sample(ctx); err != nil {
			return usageWindow{}, err
		}
	}
	if Sleep(ctx, m.last.at+usageWindowMin-m.cfg.Now()); ctx.Err() != nil {
		return usageWindow{}, ctx.Err()
	}
	before := m.last
	if err := m.sample(ctx); err != nil {
		return usageWindow{}, err
	}
	m.answer = &usageWindow{usageBetween(before, m.last), errors.Join(before.err, m.last.err)}
	m.answer.Node = m.cfg.Node
	return *m.answer, nil
}

func (m *Meter) sample(ctx context.Context) error {
	host, err := m.cfg.Host()
	if err != nil {
		return err
	}
	m.answer = nil
	m.outdated.Store(false)
	pods, err := m.cfg.Runtime.Usage(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	m.last = &usageSample{at: m.cfg.Now(), wall: time.Now(), host: host, pods: pods, err: err}
	return nil
}

// usageBetween is the usage in the window between two samples. An attempt that is not
// in the first one has begun in the window.
func usageBetween(a, b *usageSample) holonv1.NodeUsage {
	type attempt struct {
		run    runtime.RunID
		name   string
		number int
	}
	before := map[attempt]int64{}
	for _, p := range a.pods {
		for _, c := range p.Containers {
			before[attempt{p.ID, c.Name, c.Attempt}] = c.CPU
		}
	}
	took := b.at - a.at
	u := holonv1.NodeUsage{End: b.wall, Took: took, Usage: holonv1.Usage{CPU: rate(b.host.CPU-a.host.CPU, took), Memory: b.host.Memory}}
	for _, p := range b.pods {
		run := holonv1.RunUsage{Run: string(p.ID)}
		for _, c := range p.Containers {
			cpu := rate(time.Duration(c.CPU-before[attempt{p.ID, c.Name, c.Attempt}]), took)
			run.Containers = append(run.Containers, holonv1.ContainerUsage{Name: c.Name, Usage: holonv1.Usage{CPU: cpu, Memory: c.Memory}})
		}
		u.Runs = append(u.Runs, run)
	}
	return u
}

// rate gives billionths of a core. Time is read process by process while they run, so
// it may seem to go back a little.
func rate(computed, took time.Duration) int64 {
	return int64(max(computed.Seconds()/took.Seconds(), 0) * 1e9)
}
