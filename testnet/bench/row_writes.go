package main

import (
	"context"
	"fmt"
	"time"
)

// contender is a running cluster of three in which objects are created.
type contender struct {
	name string
	// in gives its client for a new namespace, so that no round has to list what the earlier ones left.
	in func(ctx context.Context, namespace string) (cluster, error)
}

// withContenders runs body while holon and Kubernetes both run, and passes them in that order.
func (b *bench) withContenders(ctx context.Context, body func(all []contender) error) error {
	return b.withKubernetes(ctx, largeValue, func(k *kubernetes) error {
		return b.withHolon(ctx, 3, largeValue, func(t *testnet, a *httpAPI) error {
			return body([]contender{{"holon", a.creatorIn}, {kubernetesName, k.api.creatorIn}})
		})
	})
}

// writeCost is what one contender needed in one round.
type writeCost struct {
	took series  // milliseconds until each write was visible on all members
	rate float64 // writes a second
}

// race has each contender create total objects in turn, and waits until watches on all its members have shown them.
func race(ctx context.Context, all []contender, namespace string, total int, load func(context.Context, cluster, *tracker) error) ([]writeCost, error) {
	costs := make([]writeCost, len(all))
	for i, who := range all {
		c, err := who.in(ctx, namespace)
		if err != nil {
			return nil, err
		}
		if err := watched(ctx, c, func(ctx context.Context, t *tracker) error {
			began := time.Now()
			if err := load(ctx, c, t); err != nil {
				return err
			}
			err := t.wait(ctx, 2*drain)
			costs[i] = writeCost{t.latencies(), float64(total) / time.Since(began).Seconds()}
			return err
		}); err != nil {
			return nil, fmt.Errorf("%s: %w", who.name, err)
		}
	}
	return costs, nil
}

// visibility creates ConfigMaps at a steady rate through every member in turn. Each counts from when it was due.
func visibility(ctx context.Context, b *bench) error {
	const rate = 50
	length := time.Duration(b.scaled(10, 3)) * time.Second
	total := int(rate * length.Seconds())
	return b.withContenders(ctx, func(all []contender) error {
		for round := range b.rounds {
			costs, err := race(ctx, all, fmt.Sprint("round", round), total, func(ctx context.Context, c cluster, t *tracker) error {
				return openLoop(ctx, c, t, new(numbers), total, rate, length)
			})
			if err != nil {
				return err
			}
			b.addQuantiles("visible", fmt.Sprintf("create until visible on all, %d/s", rate), kubernetesName, costs[0].took, costs[1].took, atMost("<= 0.5x", 0.5), goal{})
		}
		return nil
	})
}

// throughput has 64 clients create ConfigMaps as fast as they are answered.
func throughput(ctx context.Context, b *bench) error {
	total := b.scaled(4000, 1000)
	return b.withContenders(ctx, func(all []contender) error {
		for round := range b.rounds {
			costs, err := race(ctx, all, fmt.Sprint("round", round), total, func(ctx context.Context, c cluster, t *tracker) error {
				return closedLoop(ctx, c, t, new(numbers), total, total)
			})
			if err != nil {
				return err
			}
			b.figure("creates", "ConfigMaps that 64 clients create, until three nodes show them", "/s", kubernetesName, atLeast(">= 5x", 5)).add(costs[0].rate, costs[1].rate)
		}
		return nil
	})
}
