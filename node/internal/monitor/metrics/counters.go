package metrics

import (
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"holon/node/api/holonv1"
)

// requestKindsMax bounds the label sets of requests. Further ones keep only their verb and code.
const requestKindsMax = 500

var secondsBuckets = []float64{0.001, 0.005, 0.025, 0.1, 0.25, 1, 5, 30}

// counters are what cannot be read at a scrape, and the collectors that are worth keeping.
type counters struct {
	registry  *prometheus.Registry
	requests  *prometheus.CounterVec
	durations *prometheus.HistogramVec
	commits   prometheus.Histogram
	failures  prometheus.Counter
	changes   prometheus.Counter

	mu    sync.Mutex
	kinds map[holonv1.CountedRequest]bool
}

func newCounters() *counters {
	labels := []string{"verb", "group", "version", "resource", "subresource", "code"}
	c := &counters{
		registry: prometheus.NewRegistry(), kinds: map[holonv1.CountedRequest]bool{},
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "apiserver_request_total", Help: "Requests that this node's API has answered."}, labels),
		durations: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "apiserver_request_duration_seconds", Help: "Time to answer a request, without watches and sessions.", Buckets: secondsBuckets,
		}, labels[:5]),
		commits: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "holon_disk_commit_duration_seconds", Help: "Time to write and sync one batch to the store.", Buckets: secondsBuckets,
		}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{Name: "holon_disk_commit_failures_total", Help: "Attempts to write a batch that failed."}),
		changes:  prometheus.NewCounter(prometheus.CounterOpts{Name: "holon_record_changes_total", Help: "Changes of records that were stored, from clients and from peers."}),
	}
	c.registry.MustRegister(c.requests, c.durations, c.commits, c.failures, c.changes,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return c
}

// Scraped implements api.Exporter.
func (e *Exporter) Scraped() bool { return e.counters.Load() != nil }

// CountRequest implements api.Exporter.
func (e *Exporter) CountRequest(r holonv1.CountedRequest, took time.Duration) {
	c := e.counters.Load()
	if c == nil {
		return
	}
	c.mu.Lock()
	if len(c.kinds) < requestKindsMax {
		c.kinds[r] = true
	} else if !c.kinds[r] {
		r.Group, r.Version, r.Resource, r.Subresource = "", "", "other", ""
	}
	c.mu.Unlock()
	c.requests.WithLabelValues(r.Verb, r.Group, r.Version, r.Resource, r.Subresource, strconv.Itoa(r.Code)).Inc()
	if !r.Lasts {
		c.durations.WithLabelValues(r.Verb, r.Group, r.Version, r.Resource, r.Subresource).Observe(took.Seconds())
	}
}

// CountCommit notes one attempt to store a batch that changes some records.
func (e *Exporter) CountCommit(changes int, took time.Duration, err error) {
	switch c := e.counters.Load(); {
	case c == nil:
	case err != nil:
		c.failures.Inc()
	default:
		c.commits.Observe(took.Seconds())
		c.changes.Add(float64(changes))
	}
}
