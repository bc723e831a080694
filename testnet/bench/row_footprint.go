package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"time"
)

// Memory counts as settled when the processes' own pages have changed by no more than
// settleSlack for settleTime.
const (
	settleTime  = 10 * time.Second
	settleSlack = 3.0 // MiB
	settleMax   = 90 * time.Second
)

// footprint fills three nodes with ConfigMaps of about 1 KB. It measures what one then holds in memory and on disk, and how long a
// killed one takes to serve them again.
func footprint(ctx context.Context, b *bench) error {
	keys := b.scaled(100_000, 5000)
	add := func(what, unit string, value float64) { b.figure("footprint", what, unit, "", goal{}).add(value, 0) }
	return b.withHolon(ctx, 3, largeValue, func(t *testnet, a *httpAPI) error {
		pids, err := t.allPIDs(ctx)
		if err := errors.Join(err, a.createAll(ctx, 0, keys), awaitSettled(ctx, pids)); err != nil {
			return err
		}
		add(fmt.Sprintf("RSS of a node with %d ConfigMaps of 1 KB", keys), "MiB", mebibytes(pids, "VmRSS")/float64(len(t.nodes)))
		disk, err := diskBytes(filepath.Join(t.dir, t.nodes[0], "state"))
		if err != nil {
			return err
		}
		add("- its disk", "MB", disk/1e6)
		took, err := t.restart(ctx, a, keys)
		add("- its restart after SIGKILL, until it serves all", "s", took.Seconds())
		return err
	})
}

// restart cuts the power of the last node and returns how long `start` and the
// first full list take.
func (t *testnet) restart(ctx context.Context, a *httpAPI, keys int) (time.Duration, error) {
	last := len(t.nodes) - 1
	if _, err := t.run(ctx, "testnet", "kill", t.nodes[last], "--dir", t.dir); err != nil {
		return 0, err
	}
	began := time.Now()
	if _, err := t.run(ctx, "testnet", "start", t.nodes[last], "--dir", t.dir); err != nil {
		return 0, err
	}
	err := a.awaitKeys(ctx, last, keys)
	return time.Since(began), err
}

func awaitSettled(ctx context.Context, pids []int) error {
	say("waiting until memory has settled")
	for began := time.Now(); time.Since(began) < settleMax; {
		before := mebibytes(pids, "RssAnon")
		if err := sleep(ctx, settleTime); err != nil || math.Abs(mebibytes(pids, "RssAnon")-before) <= settleSlack {
			return err
		}
	}
	return nil
}
