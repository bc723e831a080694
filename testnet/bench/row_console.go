package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"time"
)

// consoleFigures are what testnet/console/measure.ts prints.
var consoleFigures = []struct {
	name, what, unit string
	goal             goal
}{
	{"kilobytes", "the home page over the wire, empty cache, without its stream", "kB", atMost("< 1 MB", 1000)},
	{"firstPaint", "opening a node's link until the first contentful paint", "ms", goal{}},
	{"drawn", "opening a node's link until 3 nodes and their pods are drawn", "ms", goal{}},
	{"change", "a write on n2 until it is drawn on n1's page, p50", "ms", goal{}},
	{"crowdChange", "the same with 5,000 pending pods, p50", "ms", goal{}},
	{"closed", "a quiet node with 5,000 pending pods, no page open", "% of a core", goal{}},
	{"cost", "what an open page adds to that", "% of a core", atMost("< 1 %", 1)},
	{"largeDrawn", "mock of 300 nodes and 5,000 pods: until all are drawn", "ms", goal{}},
	{"largeChange", "mock of 300 nodes and 5,000 pods: a change until it is drawn, p50", "ms", goal{}},
}

// console measures the page in headless Chromium, which shares the machine with the nodes.
func console(ctx context.Context, b *bench) error {
	for range b.rounds {
		cmd := exec.CommandContext(ctx, "node", "dist/measure.js")
		cmd.Dir, cmd.Env, cmd.Stderr = "../console", append(os.Environ(), "HOLON="+b.holon), os.Stderr
		cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, time.Minute
		text, err := cmd.Output()
		if err != nil {
			return fmt.Errorf("%w ('make bench' installs Chromium and builds testnet/console)", err)
		}
		var measured map[string]float64
		if err := json.Unmarshal(text, &measured); err != nil {
			return err
		}
		for _, f := range consoleFigures {
			value, ok := measured[f.name]
			if !ok {
				return fmt.Errorf("%s was not measured", f.name)
			}
			b.figure("console", f.what, f.unit, "", f.goal).add(value, 0)
		}
	}
	return nil
}
