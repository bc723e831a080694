package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const oneSleeper = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: s%[1]d, annotations: {%[2]s}}
spec:
  selector: {matchLabels: {app: s%[1]d}}
  template:
    metadata: {labels: {app: s%[1]d}}
    spec:
      containers: [{name: sleep, image: none, command: [sleep, "86400"]}]
`

// fencedCost leaves two clusters alone side by side: one whose workloads hold leases, and one whose workloads do not.
func fencedCost(ctx context.Context, b *bench) error {
	workloads, window := b.scaled(100, 10), time.Duration(b.scaled(60, 5))*time.Second
	return b.withSleepers(ctx, workloads, "holon.dev/at-most-once: 10s", func(fenced *testnet) error {
		return b.withSleepers(ctx, workloads, "", func(plain *testnet) error {
			// A daemon repeats its first status after 30 s, and the kernel takes as long to write out what the start left.
			if err := sleep(ctx, time.Duration(b.scaled(45, 2))*time.Second); err != nil {
				return err
			}
			for range b.rounds {
				var use [2]diskUse
				if err := parallel(ctx, len(use), func(ctx context.Context, i int) error {
					return use[i].measure(ctx, []*testnet{fenced, plain}[i], workloads, window)
				}); err != nil {
					return err
				}
				what := fmt.Sprintf("%d Deployments on 3 nodes: ", workloads)
				b.figure("fenced", what+"written to disk", "B/s", "plain", goal{}).add(use[0].written, use[1].written)
				// One page for each renewal would be over 1,000 B/s.
				b.figure("fenced", "- more for each lease", "B/s", "", b.atFullSize(atMost("<= 1 B/s", 1))).add((use[0].written-use[1].written)/float64(workloads), 0)
				b.figure("fenced", what+"share of a core", "%", "plain", goal{}).add(use[0].cpu, use[1].cpu)
			}
			return b.addOneWrite(ctx, fenced)
		})
	})
}

// addOneWrite shows that the kernel's count would have seen a write. On a tmpfs it sees none.
func (b *bench) addOneWrite(ctx context.Context, t *testnet) error {
	daemons, err := t.pids(ctx)
	if err != nil {
		return err
	}
	a, err := newAPI(t, smallValue)
	if err != nil {
		return err
	}
	defer a.close()
	before := writtenBy(daemons)
	if err := a.createAll(ctx, 0, 1); err != nil {
		return err
	}
	written := writtenBy(daemons) - before
	if written == 0 {
		return errors.New("the kernel does not count the daemons' writes; set TMPDIR to a directory on a disk")
	}
	b.figure("fenced", "written to disk for one new ConfigMap, to compare", "B", "", goal{}).add(written, 0)
	return nil
}

// withSleepers runs body on three nodes with n Deployments of one pod each.
func (b *bench) withSleepers(ctx context.Context, n int, annotations string, body func(t *testnet) error) error {
	return b.withProcessRuntime(ctx, 3, func(t *testnet, _ time.Duration) error {
		var manifest []byte
		for i := range n {
			manifest = fmt.Appendf(manifest, oneSleeper, i, annotations)
		}
		file := filepath.Join(t.root, "sleepers.yaml")
		if err := errors.Join(os.WriteFile(file, manifest, 0o600), t.awaitVoters(ctx)); err != nil {
			return err
		}
		if _, err := t.run(ctx, "--kubeconfig", filepath.Join(t.dir, "kubeconfig"), "apply", "-f", file); err != nil {
			return err
		}
		if err := awaitEvery(ctx, time.Second, sleepersPatience, func() error {
			if running := len(t.shims()); running != n {
				return fmt.Errorf("%d of %d pods run", running, n)
			}
			return nil
		}); err != nil {
			return err
		}
		return body(t)
	})
}

// diskUse is what all daemons, network processes and shims of a cluster use together.
type diskUse struct {
	written float64 // bytes per second
	cpu     float64 // percent of a core
}

// measure fails if a pod ends meanwhile, since that is no idle cluster.
func (u *diskUse) measure(ctx context.Context, t *testnet, pods int, window time.Duration) error {
	daemons, err := t.pids(ctx)
	if err != nil {
		return err
	}
	networks, err := t.networkPIDs()
	if err != nil {
		return err
	}
	shims := t.shims()
	pids := slices.Concat(daemons, networks, shims)
	before := writtenBy(pids)
	millisPerSecond, err := cpuOf(pids, window.Seconds(), func() error { return sleep(ctx, window) })
	u.written, u.cpu = (writtenBy(pids)-before)/window.Seconds(), millisPerSecond/10
	if err == nil && (len(shims) != pods || !slices.Equal(shims, t.shims())) {
		return errors.New("pods have ended or started")
	}
	return err
}

// writtenBy counts the bytes of the pages that processes have dirtied on disks, also through a mapping.
func writtenBy(pids []int) (bytes float64) {
	for _, pid := range pids {
		bytes += float64(procNumber(fmt.Sprintf("/proc/%d/io", pid), "write_bytes"))
	}
	return bytes
}
