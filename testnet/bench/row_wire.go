package main

import (
	"context"
	"fmt"
	"time"
)

// wireBytes gives each cluster a network namespace of its own, whose loopback then carries what the members say to each other and
// nothing else: payload, headers, acknowledgements and heartbeats, divided by the writes.
func wireBytes(ctx context.Context, b *bench) error {
	for range b.rounds {
		for _, rate := range []int{20, 500} {
			var perWrite [2]float64
			for i, kind := range []string{"holon", "etcd"} {
				if err := b.inNamespace(ctx, fmt.Sprintf("wire %s %d %d", kind, rate, b.scaled(10, 3)), &perWrite[i]); err != nil {
					return err
				}
			}
			b.figure("wire", fmt.Sprintf("N=3, %d/s", rate), "B/write", "etcd", atMost("<= 1.0x", 1)).add(perWrite[0], perWrite[1])
		}
	}
	return nil
}

// wireCalm is how long what was said before may go on.
const wireCalm = 3 * time.Second

func wireJob(ctx context.Context, _ *bench, job string) (any, error) {
	var kind string
	var rate, seconds float64
	if _, err := fmt.Sscan(job, &kind, &rate, &seconds); err != nil {
		return nil, err
	}
	var perWrite float64
	measure := func(c cluster) error {
		bytes, err := bytesOfWrites(ctx, c, rate, time.Duration(seconds)*time.Second)
		perWrite = bytes / (rate * seconds)
		return err
	}
	switch kind {
	case "holon":
		return &perWrite, withParts(ctx, 3, smallValue, func(p *parts) error { return measure(p) })
	case "etcd":
		return &perWrite, withDir(func(dir string) error {
			e, err := startEtcd(ctx, dir, smallValue, true)
			if err != nil {
				return err
			}
			defer e.close()
			return measure(e)
		})
	}
	return nil, fmt.Errorf("there is no cluster %q", kind)
}

func bytesOfWrites(ctx context.Context, c cluster, rate float64, length time.Duration) (float64, error) {
	var ids numbers
	if err := prefill(ctx, c, &ids); err != nil {
		return 0, err
	}
	if err := sleep(ctx, wireCalm); err != nil {
		return 0, err
	}
	before, err := loopbackBytes()
	if err != nil {
		return 0, err
	}
	if err := watched(ctx, c, func(ctx context.Context, t *tracker) error {
		if err := openLoop(ctx, c, t, &ids, someKeys, rate, length); err != nil {
			return err
		}
		return t.wait(ctx, drain)
	}); err != nil {
		return 0, err
	}
	after, err := loopbackBytes()
	return after - before, err
}
