package main

import (
	"context"
	"fmt"
	"time"
)

// A daemon takes up to 25 s to give back the memory that its start needed, and repeats its first status after 30 s.
// Kubernetes' controllers take as long to fill their caches.
const idleCalm = 40

// idleUse holds the processor time and memory of one idle member, summed over its processes.
type idleUse struct {
	cpu float64 // percent of a core
	pss float64 // MiB
}

// idleOfThree measures the two clusters one after the other, or each would find the processors awake.
func idleOfThree(ctx context.Context, b *bench) error {
	var ours, theirs []idleUse
	if err := b.withTestnet(ctx, 3, func(t *testnet) error {
		pids, err := t.allPIDs(ctx)
		if err == nil {
			ours, err = b.idle(ctx, pids, 60)
		}
		return err
	}); err != nil {
		return err
	}
	if err := b.withKubernetes(ctx, smallValue, func(k *kubernetes) (err error) {
		theirs, err = b.idle(ctx, k.pids(), 20)
		return err
	}); err != nil {
		return err
	}
	for i := range ours {
		b.figure("idle", "an idle node of three: its share of a core", "%", "a control plane", atMost("<= 0.2x", 0.2)).add(ours[i].cpu, theirs[i].cpu)
		b.figure("idle", "- the PSS of all its processes", "MiB", "a control plane", atMost("<= 0.1x", 0.1)).add(ours[i].pss, theirs[i].pss)
	}
	return nil
}

// idle lets three members come to rest, and measures them for so many seconds in each round. It reads the memory at the end of those.
func (b *bench) idle(ctx context.Context, pids []int, seconds int) (uses []idleUse, err error) {
	const members = 3
	window := time.Duration(b.scaled(seconds, 15)) * time.Second
	if err := sleep(ctx, idleCalm*time.Second); err != nil {
		return nil, err
	}
	for range b.rounds {
		millisPerSecond, err := cpuOf(pids, members*window.Seconds(), func() error { return sleep(ctx, window) })
		if err != nil {
			return nil, err
		}
		use := idleUse{cpu: millisPerSecond / 10}
		for _, pid := range pids {
			use.pss += float64(procNumber(fmt.Sprintf("/proc/%d/smaps_rollup", pid), "Pss")) / 1024 / members
		}
		uses = append(uses, use)
	}
	return uses, nil
}
