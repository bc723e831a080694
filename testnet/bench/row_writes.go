package main

import (
	"context"
	"fmt"
	"time"
)

// contender is a running cluster of three in which objects are created.
type contender struct {
	name string
	pids []int
	// in gives its client for a new namespace, so that no round has to list what the earlier ones left.
	in func(ctx context.Context, namespace string) (cluster, error)
}

// withContenders runs body while holon, Kubernetes and a bare etcd all run, and passes them in that order.
func (b *bench) withContenders(ctx context.Context, body func(all []contender) error) error {
	return b.withKubernetes(ctx, largeValue, func(k *kubernetes) error {
		return b.withEtcd(ctx, 0, largeValue, func(e *etcd) error {
			return b.withHolon(ctx, 3, 0, largeValue, func(t *testnet, a *httpAPI) error {
				pids, err := t.allPIDs(ctx)
				if err != nil {
					return err
				}
				return body([]contender{{"holon", pids, a.creatorIn}, {kubernetesName, k.pids(), k.api.creatorIn}, {"etcd", e.pids(), e.in}})
			})
		})
	})
}

// writeCost is what one contender needed in one round.
type writeCost struct {
	took series  // milliseconds until each write was visible on all members
	rate float64 // writes a second
	cpu  float64 // milliseconds for each write
}

// race has each contender create total objects in turn, and waits until watches on all its members have shown them.
func race(ctx context.Context, all []contender, namespace string, total int, load func(context.Context, cluster, *tracker) error) ([]writeCost, error) {
	costs := make([]writeCost, len(all))
	for i, who := range all {
		c, err := who.in(ctx, namespace)
		if err != nil {
			return nil, err
		}
		if err := watched(ctx, c, func(ctx context.Context, t *tracker) (err error) {
			began := time.Now()
			costs[i].cpu, err = cpuOf(who.pids, float64(total), func() error {
				if err := load(ctx, c, t); err != nil {
					return err
				}
				return t.wait(ctx, 2*drain)
			})
			costs[i].took, costs[i].rate = t.latencies(), float64(total)/time.Since(began).Seconds()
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
	goals := map[string]goal{kubernetesName: atMost("<= 0.5x", 0.5)}
	return b.withContenders(ctx, func(all []contender) error {
		for round := range b.rounds {
			costs, err := race(ctx, all, fmt.Sprint("round", round), total, func(ctx context.Context, c cluster, t *tracker) error {
				return openLoop(ctx, c, t, new(numbers), total, rate, length)
			})
			if err != nil {
				return err
			}
			for i, peer := range all[1:] {
				ours, theirs := costs[0], costs[1+i]
				b.addQuantiles("visible", fmt.Sprintf("create until visible on all, %d/s", rate), peer.name, ours.took, theirs.took, goals[peer.name], goal{})
				b.figure("visible", "- processor time for one, all processes", "ms", peer.name, goal{}).add(ours.cpu, theirs.cpu)
			}
		}
		return nil
	})
}

// throughput has 64 clients create ConfigMaps as fast as they are answered.
func throughput(ctx context.Context, b *bench) error {
	total := b.scaled(4000, 1000)
	goals := map[string]goal{kubernetesName: atLeast(">= 6x", 6)}
	return b.withContenders(ctx, func(all []contender) error {
		for round := range b.rounds {
			costs, err := race(ctx, all, fmt.Sprint("round", round), total, func(ctx context.Context, c cluster, t *tracker) error {
				return closedLoop(ctx, c, t, new(numbers), total, total)
			})
			if err != nil {
				return err
			}
			for i, peer := range all[1:] {
				ours, theirs := costs[0], costs[1+i]
				b.figure("creates", fmt.Sprintf("%d creates, until visible on all", total), "/s", peer.name, goals[peer.name]).add(ours.rate, theirs.rate)
				b.figure("creates", "- processor time for one, all processes", "ms", peer.name, goal{}).add(ours.cpu, theirs.cpu)
			}
		}
		return nil
	})
}
