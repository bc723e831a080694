// Package usage samples what a node and its pods use, and remembers the last day of it by workload. Any node answers for all.
package usage

import (
	"context"
	"log/slog"
	"time"

	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

const (
	sampleEvery   = time.Minute // while nobody asks
	sampleFresh   = time.Second // how long a sample is given again
	sampleTimeout = 3 * time.Second
	windowMax     = 3 * time.Minute // after a longer silence the machine has slept, and the history has a gap
	saveEvery     = 15              // samples of sampleEvery
)

// Config is what a Recorder needs of its node.
type Config struct {
	Node, Cluster string
	DataDir       string
	Log           *slog.Logger
	Now           func() core.Instant
	ClusterTime   func() (time.Time, bool)
	Machine       func() (host.HostUsage, error)
	Spare         func() core.Spare
	Pods          func() []runtime.Status // as last observed
	Runtime       runtime.Runtime
	Cache         *cache.Cache
	Peers         *peers.Peers
}

// Recorder keeps this node's history. It implements api.UsageRecorder.
type Recorder struct {
	cfg Config

	turn    chan struct{} // holds one token; whoever has it may use the fields below
	history history
	last    *Sample
	runs    map[runtime.RunID]*run
}

// New returns a Recorder with the history that the last daemon has left.
func New(cfg Config) *Recorder {
	r := &Recorder{cfg: cfg, turn: make(chan struct{}, 1)}
	r.load()
	r.turn <- struct{}{}
	r.call().Serve(cfg.Peers)
	return r
}

// Run takes samples until ctx ends, and saves the history now and then and at the end.
func (r *Recorder) Run(ctx context.Context) {
	defer r.save()
	for n := 1; ; n++ {
		if _, err := r.Sample(ctx, false); err != nil && ctx.Err() == nil {
			r.cfg.Log.Debug("cannot measure the usage of this node", "error", err)
		}
		if n%saveEvery == 0 {
			r.save()
		}
		if !host.Sleep(ctx, sampleEvery) {
			return
		}
	}
}

// Sample measures now, unless that was done a moment ago. Do not change the result.
func (r *Recorder) Sample(ctx context.Context, details bool) (s *Sample, err error) {
	err = r.locked(ctx, func() error {
		if r.last == nil || r.cfg.Now()-r.last.at >= sampleFresh || details && !r.last.details {
			err = r.measure(ctx, details)
		}
		s = r.last
		return err
	})
	return s, err
}

func (r *Recorder) locked(ctx context.Context, f func() error) error {
	select {
	case <-r.turn:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { r.turn <- struct{}{} }()
	return f()
}

// time is cluster time where there is one, so that the cells of all nodes line up.
func (r *Recorder) time() time.Time {
	if t, ok := r.cfg.ClusterTime(); ok {
		return t
	}
	return time.Now().Round(0)
}
