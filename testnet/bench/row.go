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

// headline are the rows that `make bench` measures: what most users feel.
var headline = []row{
	{"visible", "a new object is visible on all of three members", visibility},
	{"creates", "new objects a second, 64 clients, three members", throughput},
	{"conditional", "a write with a resourceVersion, three members", conditionalWrites},
	{"gap", "the longest gap between writes when a member is killed", writeGap},
	{"idle", "what one of three members uses without pods or clients", idleOfThree},
	{"failover", "from a power cut until the replacement runs, on Podman", replacementStarts},
	{"hosts", "a pod on another host, beside wireguard-go and a bare veth", betweenHosts},
	{"pages", "small pages through an Ingress beside nginx", ofServices("pages")},
	{"ingresses", "many Ingresses are applied", eachRound(manyIngresses)},
	{"dns", "names of Services beside dnsmasq", ofServices("dns")},
	{"start", "until a testnet is Ready", startTimes},
	{"size", "of the program", programSize},
}

// long are the rows of `make bench-long`.
var long = []row{
	{"overhead", "the bench's own clients against a server that does nothing", overhead},
	{"wire", "bytes on the wire per write", wireBytes},
	{"disk", "after overwrites", eachRound(diskGrowth)},
	{"catch-up", "after missed writes", eachRound(catchUp)},
	{"footprint", "memory and disk with many ConfigMaps; restart", eachRound(footprint)},
	{"detection", "from the death of a member until all others have declared it", eachRound(detection)},
	{"placement", "the scheduler alone", placement},
	{"mesh", "a Service through the daemons of two nodes, beside a connection to the pod", betweenNodes},
	{"service", "a Service on one node beside a connection to its pod", ofServices("service")},
	{"connections", "new connections through a Service", ofServices("connections")},
	{"many-services", "1,000 Services of 10 endpoints each", ofServices("many-services")},
	{"ready", "until a Service leads to a new pod", newPods},
	{"api", "the Kubernetes API of one node that shows the objects of a hundred, over TLS and HTTP/2", kubernetesAPI},
	{"nodes", "until a large testnet is Ready", eachRound(manyNodes)},
	{"replicas", "until a large Deployment is ready, process runtime", eachRound(manyReplicas)},
	{"shim", "what the process runtime adds to a container", eachRound(shimMemory)},
	{"idle-many", "what a node of a larger cluster uses without pods or clients", idleOfMany},
	{"fenced", "what idle workloads that run at most once use, beside plain ones", fencedCost},
	{"replace", "from a power cut or a dead container to the last served page", replacements},
	{"address", "from a power cut of the holder of a floating address until a client on the LAN is served, beside keepalived", floatingAddresses},
	{"console", "the page in headless Chromium, without a GPU", console},
	{"backup", "a backup into a directory, beside restic", eachRound(backups)},
	{"replicated", "a replicated volume with one copy, beside a plain directory", replicatedVolumes},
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
	source   string // the commit and the machine, if there is a report
	figures  []*figure
	failures []string
}

func newBench(o options, holon string) *bench {
	return &bench{options: o, holon: holon}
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
}

func atMost(text string, bound float64) goal  { return goal{text: text, bound: bound} }
func atLeast(text string, bound float64) goal { return goal{text: text, bound: bound, least: true} }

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
		ratios[i] = f.holon[i] / f.peer[i]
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
	case v < 10:
		text = fmt.Sprintf("%.2f", v)
	case v < 100:
		text = fmt.Sprintf("%.1f", v)
	}
	return strings.TrimSpace(text + " " + unit)
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
