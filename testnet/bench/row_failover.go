package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

const (
	replicas = 10
	// cutCalm is how long the stand-ins of the last cut may take to end.
	cutCalm = 6 * time.Second
)

// replacementStarts cuts the power of the node that schedules a Deployment, and waits until the last of its replicas writes its first
// line on another node.
func replacementStarts(ctx context.Context, b *bench) error {
	onPodman := *b
	onPodman.runtime = "podman"
	return onPodman.withReplicas(ctx, func(t *testnet) error {
		for range b.cuts {
			victim, err := t.scheduler(ctx, t.nodes[0])
			if err := errors.Join(err, sleep(ctx, cutCalm)); err != nil {
				return err
			}
			took, err := t.cutPower(ctx, victim)
			if err != nil {
				return err
			}
			b.figure("failover", "stateless pods: from a power cut until their replacements run", "s", "", goal{}).add(took.Seconds(), 0)
			if _, err := t.run(ctx, "testnet", "start", victim, "--dir", t.dir); err != nil {
				return err
			}
			if err := t.settle(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// withReplicas runs body on a testnet of five nodes that serve a deployment.
func (b *bench) withReplicas(ctx context.Context, body func(t *testnet) error) (err error) {
	t, err := b.start(ctx, 5)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.end()) }()
	if err := b.loadImage(ctx, t); err != nil {
		return err
	}
	config := filepath.Join(t.dir, "kubeconfig")
	if _, err := t.run(ctx, "--kubeconfig", config, "apply", "-f", b.manifest); err != nil {
		return err
	}
	if _, err := t.run(ctx, "--kubeconfig", config, "scale", "deploy/web", "--replicas", fmt.Sprint(replicas)); err != nil {
		return err
	}
	if err := t.settle(ctx); err != nil {
		return err
	}
	return body(t)
}

// settle waits until every node shows exactly the wanted replicas, all serving.
func (t *testnet) settle(ctx context.Context) error {
	for _, node := range t.nodes {
		if err := t.serving(ctx, node, replicas, "", true); err != nil {
			return err
		}
	}
	return nil
}

// cutPower kills a node, and returns when the last of its replicas started elsewhere.
func (t *testnet) cutPower(ctx context.Context, victim string) (time.Duration, error) {
	witness := t.nodes[0]
	if victim == witness {
		witness = t.nodes[1]
	}
	before, err := t.pods(ctx, witness)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if _, err := t.run(ctx, "testnet", "kill", victim, "--dir", t.dir); err != nil {
		return 0, err
	}
	if err := t.serving(ctx, witness, replicas, victim, false); err != nil {
		return 0, err
	}
	lost := 0
	for _, p := range before {
		if p.Spec.NodeName == victim {
			lost++
		}
	}
	return t.lastStart(ctx, witness, victim, began, lost)
}

// lastStart is when the last replica that has replaced one of a node's began to run,
// after a moment; there must be as many as were lost. The first line of the program's
// log is what it writes at the beginning of main, and the runtime stamps it.
func (t *testnet) lastStart(ctx context.Context, witness, victim string, after time.Time, lost int) (last time.Duration, err error) {
	pods, err := t.pods(ctx, witness)
	if err != nil {
		return 0, err
	}
	count := 0
	for i := range pods {
		if pods[i].Spec.NodeName == victim {
			continue
		}
		at, err := t.firstLine(ctx, witness, pods[i].Metadata.Name)
		if err != nil {
			return 0, err
		}
		if at.After(after) {
			count, last = count+1, max(last, at.Sub(after))
		}
	}
	if count != lost {
		return 0, fmt.Errorf("%d replicas have begun since the power cut of %s, which ran %d", count, victim, lost)
	}
	return last, nil
}

// firstLine is when a pod's program has written the first line of its log.
func (t *testnet) firstLine(ctx context.Context, node, pod string) (time.Time, error) {
	body, err := t.open(ctx, node, "/api/v1/namespaces/default/pods/"+pod+"/log?timestamps=true")
	if err != nil {
		return time.Time{}, err
	}
	defer body.Close()
	line, err := bufio.NewReader(body).ReadString('\n')
	if err != nil {
		return time.Time{}, fmt.Errorf("log of %s: %w", pod, err)
	}
	stamp, _, _ := strings.Cut(line, " ")
	return time.Parse(time.RFC3339Nano, stamp)
}
