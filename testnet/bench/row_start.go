package main

import (
	"context"
	"fmt"
	"os"
	"time"
)

// startTimes measures `holon testnet up`.
func startTimes(ctx context.Context, b *bench) error {
	sizes := map[int]goal{3: {}, 5: {}, 10: atMost("<= 5 s", 5)}
	for range b.rounds {
		for _, n := range []int{3, 5, 10} {
			t, took, err := b.start(ctx, n)
			if err != nil {
				return err
			}
			if err := t.end(); err != nil {
				return err
			}
			b.figure("start", fmt.Sprintf("`testnet up`, %d nodes, until all see all Ready", n), "s", "", sizes[n]).add(took.Seconds(), 0)
		}
	}
	return nil
}

// manyNodes is startTimes for large testnets.
func manyNodes(ctx context.Context, b *bench) error {
	if err := b.largeStart(ctx, b.scaled(30, 4), atMost("<= 10 s", 10)); err != nil {
		return err
	}
	return b.largeStart(ctx, b.scaled(100, 6), atLeast("all Ready", 0)) // otherwise there is no figure, and the row fails
}

func (b *bench) largeStart(ctx context.Context, n int, g goal) error {
	return b.withProcessRuntime(ctx, n, func(t *testnet, took time.Duration) error {
		b.figure("nodes", fmt.Sprintf("`testnet up`, %d nodes, until all see all Ready", n), "s", "", b.atFullSize(g)).add(took.Seconds(), 0)
		pids, err := t.allPIDs(ctx)
		if err != nil {
			return err
		}
		used, err := cpuSeconds(pids)
		if err != nil {
			return err
		}
		verdicts, err := t.verdicts()
		if err != nil {
			return err
		}
		b.figure("nodes", fmt.Sprintf("- processor time per node, N=%d", n), "s", "", goal{}).add(used/float64(n), 0)
		b.figure("nodes", fmt.Sprintf("- false verdicts, N=%d", n), "", "", atMost("0", 0)).add(float64(verdicts), 0)
		return nil
	})
}

func programSize(_ context.Context, b *bench) error {
	info, err := os.Stat(b.holon)
	if err != nil {
		return err
	}
	b.figure("size", "the program, stripped", "MB", "", atMost("<= 75 MB", 75)).add(float64(info.Size())/1e6, 0)
	return nil
}
