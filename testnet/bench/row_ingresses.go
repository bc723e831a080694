package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const oneSite = `---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: site%[1]d}
spec:
  rules:
  - host: site%[1]d.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
`

const siteService = "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}\n"

// manyIngresses applies one file of Ingresses to a single node. The smaller file shows whether the cost is linear.
func manyIngresses(ctx context.Context, b *bench) error {
	many := b.scaled(1000, 200)
	few := many / 4
	cost := map[int]float64{}
	for _, count := range []int{few, many} {
		if err := b.withProcessRuntime(ctx, 1, func(t *testnet, _ time.Duration) error {
			pids, err := t.allPIDs(ctx)
			if err == nil {
				cost[count], err = cpuOf(pids, float64(count), func() error { return t.applySites(ctx, count) })
			}
			return err
		}); err != nil {
			return err
		}
	}
	b.figure("ingresses", fmt.Sprintf("%d applied: processor time of the node", many), "s", "", b.atFullSize(atMost("<= 3 s", 3))).add(cost[many]*float64(many)/1000, 0)
	b.figure("ingresses", "- for one of them", "ms", fmt.Sprintf("one of %d", few), goal{}).add(cost[many], cost[few])
	return nil
}

// applySites returns when the last Ingress has its address, which it gets after the data path has been told.
func (t *testnet) applySites(ctx context.Context, count int) error {
	manifest := []byte(siteService)
	for i := range count {
		manifest = fmt.Appendf(manifest, oneSite, i)
	}
	file := filepath.Join(t.root, "sites.yaml")
	if err := os.WriteFile(file, manifest, 0o600); err != nil {
		return err
	}
	if _, err := t.run(ctx, "--kubeconfig", filepath.Join(t.dir, "kubeconfig"), "apply", "-f", file); err != nil {
		return err
	}
	if err := awaitEvery(ctx, sleepersLookEvery, patience, func() error {
		var last struct {
			Status struct{ LoadBalancer struct{ Ingress []any } }
		}
		err := t.api(ctx, t.nodes[0], fmt.Sprint("/apis/networking.k8s.io/v1/namespaces/default/ingresses/site", count-1), &last)
		if err == nil && len(last.Status.LoadBalancer.Ingress) == 0 {
			return fmt.Errorf("the last of %d Ingresses has no address", count)
		}
		return err
	}); err != nil {
		return err
	}
	return sleep(ctx, time.Second) // the network process may still be at work
}
