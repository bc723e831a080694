// Command conformance runs Kubernetes' conformance suite against holon on hosts that are made of namespaces, and holds the
// results against failing.txt. `make conformance` builds what it needs.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

//go:embed failing.txt
var failing string

// options are those of the command line.
type options struct {
	bin, out, focus string
	procs           int
	limit           time.Duration
	spread, cuts    bool
}

func main() {
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "the directory that make has filled")
	flag.StringVar(&o.out, "out", "bin/_conformance", "where logs and reports go")
	flag.StringVar(&o.focus, "focus", "", "run only the tests whose names match this regular expression")
	flag.IntVar(&o.procs, "procs", 10, "how many tests run at once on a cluster; most of them wait most of the time")
	flag.DurationVar(&o.limit, "limit", 12*time.Minute, "how long one test may take")
	flag.BoolVar(&o.spread, "spread", false, "send each request to the next of the three nodes, and not all to the first")
	flag.BoolVar(&o.cuts, "cuts", false, "add a fourth node that loses power and returns every few minutes")
	balanced := flag.String("balance", "", "be the balancer of -spread for this kubeconfig")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if *balanced != "" {
		err = balance(*balanced, flag.Args())
	} else {
		err = run(ctx, &o)
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", err)
		os.Exit(1)
	}
}

// parts run at the same time, each on a cluster of its own. A test that is marked as serial needs a whole cluster, and
// together they take as long as all the others.
var parts = []part{
	{name: "parallel", filter: "Conformance && !Serial"},
	{name: "serial-apps", filter: "Conformance && Serial && (sig-apps || sig-api-machinery || sig-storage)", serial: true},
	{name: "serial-others", filter: "Conformance && Serial && !sig-apps && !sig-api-machinery && !sig-storage", serial: true},
}

type part struct {
	name, filter string
	serial       bool
}

func run(ctx context.Context, o *options) (err error) {
	listed, err := parseList(failing)
	if err != nil {
		return err
	}
	for _, dir := range []*string{&o.bin, &o.out} {
		if *dir, err = filepath.Abs(*dir); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	fmt.Printf("The logs are in %s.\n", o.out)
	found, failed := make([][]result, len(parts)), make([]error, len(parts))
	var all sync.WaitGroup
	for i, p := range parts {
		all.Go(func() { found[i], failed[i] = p.run(ctx, o) })
	}
	all.Wait()
	v := judge(listed, o.focus == "", found...)
	fmt.Print(v)
	if o.spread || o.cuts { // the list is of one node's API in a calm cluster
		return errors.Join(failed...)
	}
	return errors.Join(append(failed, v.err())...)
}
