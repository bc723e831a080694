package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// replacementStarts is the row failover: the power of a node is cut; until the last of its replicas
// writes its first line on another node, beside what the same cuts took until every
// other node had declared it and what a container's start takes here.
func replacementStarts(ctx context.Context, b *bench) error {
	onPodman := *b
	onPodman.runtime, onPodman.cuts = "podman", b.scaled(cutsPerRound, 1)
	for range b.rounds {
		start, err := onPodman.podmanStart(ctx)
		if err != nil {
			return err
		}
		b.figure("failover", "`podman run`, to compare", "ms", "", goal{}).add(start, 0)
		for _, warm := range []bool{false, true} {
			var declared, started, after series
			if err := onPodman.withReplicas(ctx, func(t *testnet) error {
				if _, err := t.run(ctx, "--kubeconfig", filepath.Join(t.dir, "kubeconfig"), "annotate", "deploy/web", fmt.Sprint("holon.dev/warm-standby=", warm)); err != nil {
					return err
				}
				return onPodman.powerCuts(ctx, t, true, func(c powerCut) {
					declared, started = append(declared, millis(c.declared)), append(started, millis(c.started))
					after = append(after, millis(c.started-c.declared))
				})
			}); err != nil {
				return err
			}
			what, g := "power cut of the workload's scheduler, p50", goal{}
			if warm {
				what, g = "the same with warm standbys", atMost("<= 300 ms", 300)
			}
			b.figure("failover", what, "ms", "own detection", goal{}).add(started.median(), declared.median())
			b.figure("failover", fmt.Sprintf("- of which after the detection, standbys: %v", warm), "ms", "", g).add(after.median(), 0)
		}
	}
	return nil
}

const cutsPerRound = 3

// podmanStarts is how many starts the median is of.
const podmanStarts = 7

// podmanStart is how long `podman run` takes until the program's first line, in
// milliseconds: on the service that a testnet sets up here, with an image that is
// there, from before the client.
func (b *bench) podmanStart(ctx context.Context) (median float64, err error) {
	t, _, err := b.start(ctx, 1)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, t.end()) }()
	if err := b.loadImage(ctx, t); err != nil {
		return 0, err
	}
	text, err := os.ReadFile(filepath.Join(t.dir, "testnet.json"))
	if err != nil {
		return 0, err
	}
	var settings struct{ Podman string }
	if err := json.Unmarshal(text, &settings); err != nil {
		return 0, err
	}
	podman := func(args ...string) (string, error) {
		out, err := output(exec.CommandContext(ctx, "podman", append([]string{"--remote", "--url", settings.Podman}, args...)...))
		return strings.TrimSpace(out), err
	}
	var took series
	for range podmanStarts {
		began := time.Now()
		id, err := podman("run", "--detach", webImage, "web")
		if err != nil {
			return 0, err
		}
		// The file, since `podman logs` rounds to seconds.
		log, err := podman("inspect", "--format", "{{.HostConfig.LogConfig.Path}}", id)
		if err != nil {
			return 0, err
		}
		var at time.Time
		err = await(ctx, func() error {
			text, err := os.ReadFile(log)
			if err != nil {
				return err
			}
			stamp, _, _ := strings.Cut(string(text), " ")
			at, err = time.Parse(time.RFC3339Nano, stamp)
			return err
		})
		if err != nil {
			return 0, err
		}
		took = append(took, millis(at.Sub(began)))
		if _, err := podman("rm", "--force", "--time", "0", id); err != nil {
			return 0, err
		}
	}
	return took.median(), nil
}
