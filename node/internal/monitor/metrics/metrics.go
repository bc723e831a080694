// Package metrics has a node's pages for Prometheus: holon's own, and those of a kubelet. Their values are read at each
// scrape, and nothing is built or counted before the first.
package metrics

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/monitor/usage"
	"holon/node/internal/shell/peers"
	"holon/node/internal/volume/gauge"
	"holon/runtime"
)

const metricsProtocol = "/holon/metrics/1"

const (
	scrapeTimeout = 8 * time.Second // less than Prometheus waits by default, so that it learns the cause
	scrapesMax    = 2               // pages that are made at once
)

// Config is what an Exporter needs of its node.
type Config struct {
	Node      string
	Log       *slog.Logger
	View      func() *core.View
	Host      func() core.Host
	Pods      func() []runtime.Status
	Volumes   func() []gauge.Volume
	Problems  func() []view.Problem
	Fleet     func() *state.Fleet
	DiskError func() string
	Cache     *cache.Cache
	Peers     *peers.Peers
	Usage     *usage.Recorder
}

// Exporter makes the pages of this node, and fetches those of others. It implements api.Exporter.
type Exporter struct {
	cfg      Config
	scrapes  chan struct{}
	begin    sync.Once
	counters atomic.Pointer[counters] // nil before the first scrape
}

type (
	question struct {
		Page string `json:"page"`
	}
	answer struct {
		Text string `json:"text"`
	}
)

// New returns an Exporter that answers other nodes.
func New(cfg Config) *Exporter {
	e := &Exporter{cfg: cfg, scrapes: make(chan struct{}, scrapesMax)}
	e.call().Serve(cfg.Peers)
	return e
}

func (e *Exporter) call() peers.Call[question, answer] {
	return peers.Call[question, answer]{
		Protocol: metricsProtocol, Timeout: scrapeTimeout,
		Here: func(ctx context.Context, q question) (answer, error) {
			text, err := e.Metrics(ctx, e.cfg.Node, q.Page)
			return answer{string(text)}, err
		},
		Silent: func(node string, err error) error {
			return fmt.Errorf("%w: %s did not send its metrics (%v); update it if it is older than 0.3.0", holonv1.ErrUnreachable, node, err)
		},
	}
}

// NodeName implements api.Exporter.
func (e *Exporter) NodeName() string { return e.cfg.Node }

// Metrics implements api.Exporter.
func (e *Exporter) Metrics(ctx context.Context, node, page string) ([]byte, error) {
	if node != e.cfg.Node {
		a, err := e.call().Ask(ctx, e.cfg.Peers, node, question{page})
		return []byte(a.Text), err
	}
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	return e.scrape(ctx, page) // not through the call, which would copy the page twice
}

func (e *Exporter) scrape(ctx context.Context, page string) ([]byte, error) {
	select {
	case e.scrapes <- struct{}{}:
		defer func() { <-e.scrapes }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	values := &sheet{descs: map[string]*prometheus.Desc{}}
	registry := prometheus.NewRegistry()
	sources := prometheus.Gatherers{registry}
	switch page {
	case holonv1.OwnMetrics:
		e.begin.Do(func() { e.counters.Store(newCounters()) })
		sources = append(sources, e.counters.Load().registry)
		e.own(values)
	case holonv1.ResourceMetrics, holonv1.CAdvisorMetrics:
		sample, err := e.cfg.Usage.Sample(ctx, page == holonv1.CAdvisorMetrics)
		if err != nil {
			return nil, err
		}
		if page == holonv1.ResourceMetrics {
			resource(values, sample)
		} else {
			cadvisor(values, sample, e.cfg.Cache.Now())
		}
	default:
		return nil, holonv1.ErrNotFound
	}
	registry.MustRegister(values)
	families, err := sources.Gather()
	if err != nil { // such as two runs of one pod for a moment: only the second is left out
		e.cfg.Log.Debug("some metrics are left out", "error", err)
	}
	var text bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return nil, err
		}
	}
	return text.Bytes(), nil
}
