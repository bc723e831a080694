package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// sleepers is a Deployment whose program costs next to nothing, so that the figure is holon's own.
const sleepers = `apiVersion: apps/v1
kind: Deployment
metadata: {name: sleepers}
spec:
  replicas: %d
  selector: {matchLabels: {app: sleepers}}
  template:
    metadata: {labels: {app: sleepers}}
    spec:
      containers: [{name: sleep, image: none, command: [sleep, "86400"]}]
`

const (
	sleepersPath     = "/apis/apps/v1/namespaces/default/deployments/sleepers"
	sleepersPatience = 7 * time.Minute
	// healRounds is fewer than other rows have, since each takes minutes.
	healRounds = 3
)

// heals cuts a large testnet three to two, waits until each side runs all replicas, and times the heal.
func heals(ctx context.Context, b *bench) error {
	size := b.scaled(100, 10)
	replicas := 3 * size
	return b.withTestnet(ctx, size, func(t *testnet) error {
		if err := errors.Join(t.deploySleepers(ctx, replicas), t.awaitSleepers(ctx, replicas, replicas)); err != nil {
			return err
		}
		for range min(b.rounds, healRounds) {
			if _, err := t.run(ctx, "testnet", "partition", strings.Join(t.nodes[size*3/5:], ","), "--dir", t.dir); err != nil {
				return err
			}
			if err := t.awaitSleepers(ctx, replicas, 2*replicas); err != nil {
				return err
			}
			began := time.Now()
			if _, err := t.run(ctx, "testnet", "heal", "--dir", t.dir); err != nil {
				return err
			}
			if err := t.awaitSleepers(ctx, replicas, replicas); err != nil {
				return err
			}
			what := fmt.Sprintf("%d nodes on this one machine: from the end of a split until each of %d replicas runs once", size, replicas)
			b.figure("heal", what, "s", "", b.atFullSize(atMost("<= 30 s", 30))).add(time.Since(began).Seconds(), 0)
		}
		return nil
	})
}

func (t *testnet) deploySleepers(ctx context.Context, replicas int) error {
	file := filepath.Join(t.root, "sleepers.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, sleepers, replicas), 0o600); err != nil {
		return err
	}
	_, err := t.run(ctx, "--kubeconfig", filepath.Join(t.dir, "kubeconfig"), "apply", "-f", file)
	return err
}

// sleeping counts the processes of the Deployment.
func (t *testnet) sleeping() (count int) {
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, proc := range all {
		if name, _ := os.ReadFile(proc + "/comm"); string(name) != "sleep\n" {
			continue
		}
		if env, _ := os.ReadFile(proc + "/environ"); strings.Contains(string(env), t.dir+"/") {
			count++
		}
	}
	return count
}

// awaitSleepers waits until exactly so many processes run, and every node shows the Deployment with exactly its replicas.
func (t *testnet) awaitSleepers(ctx context.Context, replicas, processes int) error {
	late := t.nodes
	return awaitEvery(ctx, time.Second, sleepersPatience, func() error {
		if running := t.sleeping(); running != processes {
			return fmt.Errorf("%d processes run, want %d", running, processes)
		}
		for ; len(late) > 0; late = late[1:] {
			var d struct {
				Status struct{ ReadyReplicas int }
			}
			if err := t.api(ctx, late[0], sleepersPath, &d); err != nil {
				return err
			}
			if d.Status.ReadyReplicas != replicas {
				return fmt.Errorf("%s shows %+v, want %d replicas", late[0], d.Status, replicas)
			}
		}
		return nil
	})
}
