package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const (
	readyNodes = 5
	readyPods  = 50
)

// newPods measures how soon connections get to a pod that is ready, whichever node they come to. It counts from
// when the pod's own node shows it Ready, on a testnet in a network namespace of its own.
func newPods(ctx context.Context, b *bench) error {
	for range b.rounds {
		var took series
		if err := b.inNamespace(ctx, fmt.Sprint("ready ", b.scaled(readyPods, 10)), &took); err != nil {
			return err
		}
		what := fmt.Sprintf("a pod is Ready until the Service leads to it on all of %d nodes", readyNodes)
		b.figure("ready", what+", p50", "ms", "", goal{}).add(took.quantile(0.5), 0)
		b.figure("ready", what+", p99", "ms", "", atMost("<= 200 ms", 200)).add(took.quantile(0.99), 0)
	}
	return nil
}

// onePod is a Deployment whose pod is Ready once it answers, and a port of every node that leads to it.
const onePod = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: web
        image: localhost/holon-web:demo
        command: [web, -listen, "$(POD_IP):8080"]
        env:
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}
`

func readyJob(ctx context.Context, b *bench, job string) (_ any, err error) {
	var count int
	if _, err := fmt.Sscan(job, &count); err != nil {
		return nil, err
	}
	t, _, err := b.start(ctx, readyNodes)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.end()) }()
	manifest, config := filepath.Join(t.root, "web.yaml"), filepath.Join(t.dir, "kubeconfig")
	if err := os.WriteFile(manifest, []byte(onePod), 0o600); err != nil {
		return nil, err
	}
	if _, err := t.run(ctx, "--kubeconfig", config, "apply", "-f", manifest); err != nil {
		return nil, err
	}
	addresses, err := t.addresses(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	s := sightings{ready: map[string]time.Time{}, served: map[string]map[string]time.Time{}}
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	for _, node := range t.nodes {
		all.Go(func() { t.watchReady(ctx, node, &s) })
		all.Go(func() { t.askService(ctx, node, "http://"+addresses[node]+":30080/", &s) })
	}
	var took series
	for last := ""; len(took) <= count; {
		var name string
		var after time.Duration
		if err := await(ctx, func() (err error) { name, after, err = s.newest(last); return err }); err != nil {
			return nil, err
		}
		took, last = append(took, millis(after)), name
		if _, err := t.run(ctx, "--kubeconfig", config, "delete", "pod", name); err != nil {
			return nil, err
		}
	}
	return took[1:], nil // the Service was as new as the first one
}

// sightings are when something was first seen of each pod.
type sightings struct {
	mu     sync.Mutex
	ready  map[string]time.Time            // by its own node's API
	served map[string]map[string]time.Time // through the Service, by node
}

// newest is a pod other than the last one that all nodes lead to, and how long that took.
func (s *sightings) newest(last string) (string, time.Duration, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, by := range s.served {
		began, ready := s.ready[name]
		if name == last || !ready || len(by) < readyNodes {
			continue
		}
		delete(s.served, last) // its page will not be seen again
		took := time.Duration(0)
		for _, at := range by {
			took = max(took, at.Sub(began))
		}
		return name, took, nil
	}
	return "", 0, fmt.Errorf("%d nodes do not lead to one new pod yet", readyNodes)
}

// watchReady takes down when a node shows that a pod of its own is Ready.
func (t *testnet) watchReady(ctx context.Context, node string, s *sightings) {
	body, err := t.open(ctx, node, "/api/v1/namespaces/default/pods?watch=1&resourceVersion=0")
	if err != nil {
		return // then no pod is ever ready
	}
	defer body.Close()
	for events := json.NewDecoder(body); ; {
		var event struct{ Object pod }
		if err := events.Decode(&event); err != nil {
			return
		}
		now, p := time.Now(), &event.Object
		s.mu.Lock()
		if _, known := s.ready[p.Metadata.Name]; !known && p.Spec.NodeName == node && p.ready() {
			s.ready[p.Metadata.Name] = now
		}
		s.mu.Unlock()
	}
}

// askService takes down when a pod first answers at a node.
func (t *testnet) askService(ctx context.Context, node, url string, s *sightings) {
	for sleep(ctx, 2*time.Millisecond) == nil {
		name, err := t.whoAnswers(ctx, url)
		if err != nil {
			continue // nobody does yet
		}
		now := time.Now()
		s.mu.Lock()
		if s.served[name] == nil {
			s.served[name] = map[string]time.Time{}
		}
		if _, known := s.served[name][node]; !known {
			s.served[name][node] = now
		}
		s.mu.Unlock()
	}
}

func (t *testnet) whoAnswers(ctx context.Context, url string) (string, error) {
	text, err := t.read(ctx, url)
	if err != nil {
		return "", err
	}
	name, found := strings.CutPrefix(text, "hello from ")
	if name, _, _ = strings.Cut(name, " "); !found {
		return "", fmt.Errorf("the page says %q", text)
	}
	return name, nil
}

// addresses are where the nodes' own ports are, by name.
func (t *testnet) addresses(ctx context.Context) (map[string]string, error) {
	var list struct {
		Items []struct {
			Metadata struct{ Name string }
			Status   struct {
				Addresses []struct{ Type, Address string }
			}
		}
	}
	if err := t.api(ctx, t.nodes[0], "/api/v1/nodes", &list); err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, n := range list.Items {
		for _, a := range n.Status.Addresses {
			if a.Type == "InternalIP" {
				found[n.Metadata.Name] = a.Address
			}
		}
	}
	return found, nil
}
