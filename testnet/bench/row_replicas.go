package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// sleepers is a Deployment whose program costs next to nothing, so that the figures are holon's own.
const sleepers = `apiVersion: apps/v1
kind: Deployment
metadata: {name: sleepers}
spec:
  replicas: %d
  selector: {matchLabels: {app: sleepers}}
  template:
    metadata: {labels: {app: sleepers}}
    spec:
      containers: [{name: sleep, image: none, command: [sleep, "%d"]}]
`

const (
	sleepSeconds      = 86400
	sleepersPatience  = 7 * time.Minute
	sleepersLookEvery = 250 * time.Millisecond
)

// manyReplicas times the start of one Deployment and then a rollout, each from before `holon apply` until every node shows it done.
func manyReplicas(ctx context.Context, b *bench) error {
	nodes, pods := b.scaled(10, 3), b.scaled(1000, 30)
	return b.withProcessRuntime(ctx, nodes, func(t *testnet, _ time.Duration) error {
		pids, err := t.allPIDs(ctx)
		if err != nil {
			return err
		}
		began := time.Now()
		used, err := cpuOf(pids, float64(pods*nodes), func() error { return t.deploySleepers(ctx, pods, 1) })
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%d replicas on %d nodes, until all see all ready", pods, nodes)
		b.figure("replicas", what, "s", "", b.atFullSize(atMost("<= 60 s", 60))).add(time.Since(began).Seconds(), 0)
		b.figure("replicas", "- processor time of the nodes, per pod and node", "ms", "", goal{}).add(used, 0)
		began = time.Now()
		if err := t.deploySleepers(ctx, pods, 2); err != nil {
			return err
		}
		b.figure("replicas", "- a rollout of all of them", "s", "", goal{}).add(time.Since(began).Seconds(), 0)
		verdicts, err := t.verdicts()
		if err != nil {
			return err
		}
		b.figure("replicas", "- false verdicts", "", "", goal{}).add(float64(verdicts), 0)
		return b.addShims(ctx, "replicas", t, pods, goal{})
	})
}

// shimMemory has few pods: PSS divides shared pages among their users, so a thousand shims would hide the size of the program.
func shimMemory(ctx context.Context, b *bench) error {
	const pods = 10
	return b.withProcessRuntime(ctx, 1, func(t *testnet, _ time.Duration) error {
		if err := t.deploySleepers(ctx, pods, 1); err != nil {
			return err
		}
		if err := b.addShims(ctx, "shim", t, pods, atMost("<= 2 MiB", 2)); err != nil {
			return err
		}
		return b.addShimStart(ctx, t)
	})
}

// addShimStart times the program of a running shim with the command that does nothing.
func (b *bench) addShimStart(ctx context.Context, t *testnet) error {
	const starts = 50
	shims := t.shims()
	if len(shims) == 0 {
		return errors.New("no shim runs")
	}
	var took series
	for range starts {
		began := time.Now()
		if err := exec.CommandContext(ctx, fmt.Sprintf("/proc/%d/exe", shims[0]), "check").Run(); err != nil {
			return fmt.Errorf("run the shim: %w", err)
		}
		took = append(took, millis(time.Since(began)))
	}
	b.figure("shim", fmt.Sprintf("start and exit of the program, median of %d", starts), "ms", "", atMost("<= 10 ms", 10)).add(took.median(), 0)
	return nil
}

// deploySleepers returns when every node has shown want replicas of a generation ready. It reads only the Deployment, and from one
// node at a time.
func (t *testnet) deploySleepers(ctx context.Context, want, generation int) error {
	file := filepath.Join(t.root, "sleepers.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, sleepers, want, sleepSeconds+generation), 0o600); err != nil {
		return err
	}
	if _, err := t.run(ctx, "--kubeconfig", filepath.Join(t.dir, "kubeconfig"), "apply", "-f", file); err != nil {
		return err
	}
	late := t.nodes
	return awaitEvery(ctx, sleepersLookEvery, sleepersPatience, func() error {
		for ; len(late) > 0; late = late[1:] {
			var d struct {
				Status struct{ ObservedGeneration, UpdatedReplicas, ReadyReplicas int }
			}
			if err := t.api(ctx, late[0], "/apis/apps/v1/namespaces/default/deployments/sleepers", &d); err != nil {
				return fmt.Errorf("%s does not say how many replicas are ready: %w", late[0], err)
			}
			if s := d.Status; s.ObservedGeneration < generation || min(s.UpdatedReplicas, s.ReadyReplicas) < want {
				return fmt.Errorf("%s shows %+v, want %d replicas of generation %d", late[0], s, want, generation)
			}
		}
		return nil
	})
}

// addShims checks that exactly want sleepers run, and records the memory of their shims.
func (b *bench) addShims(ctx context.Context, row string, t *testnet, want int, g goal) error {
	return awaitEvery(ctx, time.Second, patience, func() error {
		pss := t.shimPSS()
		if len(pss) != want {
			return fmt.Errorf("%d sleep processes run under a shim, want %d", len(pss), want)
		}
		b.figure(row, fmt.Sprintf("PSS of a shim, median of %d", want), "MiB", "", g).add(pss.median(), 0)
		return nil
	})
}

// shimPSS is the proportional set size of each shim, in MiB. Processes that end meanwhile are left out.
func (t *testnet) shimPSS() (pss series) {
	for _, shim := range t.shims() {
		if kib := procNumber(fmt.Sprintf("/proc/%d/smaps_rollup", shim), "Pss"); kib > 0 {
			pss = append(pss, float64(kib)/1024)
		}
	}
	return pss
}

// shims finds the parent of each sleeper.
func (t *testnet) shims() (pids []int) {
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, proc := range all {
		if name, _ := os.ReadFile(proc + "/comm"); string(name) != "sleep\n" {
			continue
		}
		if env, _ := os.ReadFile(proc + "/environ"); !strings.Contains(string(env), t.dir+"/") {
			continue
		}
		pids = append(pids, procNumber(proc+"/status", "PPid"))
	}
	return pids
}

// procNumber reads one field of a file in /proc; 0 if it is not there.
func procNumber(path, field string) (number int) {
	scan(path, func(name, value string) {
		if name == field {
			_, _ = fmt.Sscan(value, &number)
		}
	})
	return number
}
