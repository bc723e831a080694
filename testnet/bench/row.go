package main

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// row is one section of the report.
type row struct {
	id, about string
	run       func(ctx context.Context, b *bench) error
}

// headline are the rows that `make bench` measures: the ten by which a user chooses. They share the first table of the report.
var headline = []row{
	{"outage", "nginx, WordPress and MariaDB lose their machine", outages},
	{"failover", "stateless pods lose their machine", replacementStarts},
	{"lease", "a Lease is renewed every 2 s", leaseWrites},
	{"edge", "the traffic of an idle node", edgeTraffic},
	{"idle", "what one of three members uses without pods or clients", idleOfThree},
	{"creates", "new objects a second", throughput},
	{"resync", "a former primary catches up", resyncs},
	{"pgbench", "a database on a replicated volume", pgbench},
	{"bulk", "a large file on a replicated volume", bulk},
	{"heal", "a large cluster after a split", heals},
}

// long are the rows of `make bench-long`, with a section each.
var long = []row{
	{"visible", "a new object is visible on all of three members", visibility},
	{"address", "from a power cut of the holder of a floating address until a client on the LAN is served, beside keepalived", floatingAddresses},
	{"hosts", "a pod on another host, beside wireguard-go and a bare veth", betweenHosts},
	{"pages", "small pages through an Ingress beside nginx", pages},
	{"footprint", "memory and disk with many ConfigMaps; restart", eachRound(footprint)},
	{"backup", "a backup into a directory, beside restic", eachRound(backups)},
	{"sites", "simulated sites against a hub of three nodes", manySites},
}

// rows are in the order of the report.
var rows = slices.Concat(headline, long)

// eachRound repeats a measurement that begins anew each time.
func eachRound(once func(context.Context, *bench) error) func(context.Context, *bench) error {
	return func(ctx context.Context, b *bench) error {
		for range b.rounds {
			if err := once(ctx, b); err != nil {
				return err
			}
		}
		return nil
	}
}

func rowNames() string {
	names := make([]string, len(rows))
	for i, r := range rows {
		names[i] = r.id
	}
	return strings.Join(names, ", ")
}

// bench is one run of the measurements.
type bench struct {
	options
	holon    string
	runtime  string // of the pods of testnets
	source   string // the commit and the machine, if there is a report
	figures  []*figure
	failures []string
}

func newBench(o options, holon string) *bench {
	return &bench{options: o, holon: holon, runtime: "process"}
}

// scaled is how much of something to do: n, or with -quick a part of it.
func (b *bench) scaled(n, quick int) int {
	if b.quick {
		return quick
	}
	return n
}

// goal is what a figure must reach: a bound on the ratio to the peer of the same
// round, or without a peer on the figure itself.
type goal struct {
	text  string
	bound float64
	least bool // the bound is the least allowed, not the most
	added bool // it bounds how much more holon takes than the peer, and not the ratio
}

func atMost(text string, bound float64) goal     { return goal{text: text, bound: bound} }
func atLeast(text string, bound float64) goal    { return goal{text: text, bound: bound, least: true} }
func addsAtMost(text string, bound float64) goal { return goal{text: text, bound: bound, added: true} }

// atFullSize is a goal that says nothing about the smaller cluster of -quick.
func (b *bench) atFullSize(g goal) goal {
	if b.quick {
		return goal{}
	}
	return g
}

func (g goal) met(value float64) bool {
	if g.least {
		return value >= g.bound
	}
	return value <= g.bound
}

// figure is one measured quantity, round by round.
type figure struct {
	row, what string
	unit      string
	peerName  string
	goal      goal // without text: for information
	holon     series
	peer      series
}

// figure finds or makes a figure, so that each round can add to it.
func (b *bench) figure(row, what, unit, peerName string, g goal) *figure {
	at := slices.IndexFunc(b.figures, func(f *figure) bool { return f.row == row && f.what == what && f.peerName == peerName })
	if at >= 0 {
		return b.figures[at]
	}
	f := &figure{row: row, what: what, unit: unit, peerName: peerName, goal: g}
	b.figures = append(b.figures, f)
	return f
}

// add records one round.
func (f *figure) add(holon, peer float64) {
	f.holon = append(f.holon, holon)
	if f.peerName != "" {
		f.peer = append(f.peer, peer)
		say("%s %s: holon %s, %s %s, ratio %.2f", f.row, f.what, show(holon, f.unit), f.peerName, show(peer, f.unit), holon/peer)
		return
	}
	say("%s %s: %s", f.row, f.what, show(holon, f.unit))
}

func (b *bench) addQuantiles(row, what, peer string, ours, theirs series, p50, p99 goal) {
	b.figure(row, what+", p50", "ms", peer, p50).add(ours.quantile(0.5), theirs.quantile(0.5))
	b.figure(row, what+", p99", "ms", peer, p99).add(ours.quantile(0.99), theirs.quantile(0.99))
}

// judged is the series that the goal speaks of.
func (f *figure) judged() series {
	if f.peerName == "" {
		return f.holon
	}
	ratios := make(series, len(f.holon))
	for i := range f.holon {
		if ratios[i] = f.holon[i] / f.peer[i]; f.goal.added {
			ratios[i] = f.holon[i] - f.peer[i]
		}
	}
	return ratios
}

func (f *figure) verdict() string {
	switch {
	case f.goal.text == "":
		return ""
	case f.goal.met(f.judged().median()):
		return "met"
	}
	return "**missed**"
}

// series are the samples of one quantity.
type series []float64

func (s series) min() float64 { return slices.Min(s) }
func (s series) max() float64 { return slices.Max(s) }
func (s series) median() float64 {
	t := slices.Sorted(slices.Values(s))
	return (t[(len(t)-1)/2] + t[len(t)/2]) / 2
}

// quantile is the smallest sample that is not below the part q of all.
func (s series) quantile(q float64) float64 {
	t := slices.Sorted(slices.Values(s))
	return t[min(int(q*float64(len(t))), len(t)-1)]
}

// show writes a value with three figures that matter. A ratio to a peer that has
// nothing of the kind, such as bytes said while idle, has no value.
func show(v float64, unit string) string {
	if math.IsInf(v, 0) || math.IsNaN(v) {
		return "-"
	}
	text := fmt.Sprintf("%.0f", v)
	switch {
	case math.Abs(v) < 10:
		text = fmt.Sprintf("%.2f", v)
	case v < 100:
		text = fmt.Sprintf("%.1f", v)
	}
	return strings.TrimSpace(text + " " + unit)
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
