package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"holon/node/network"
	"holon/node/network/agent"
)

// betweenNodes is the way to a pod of a host that takes no direct connections, through the connection between two
// daemons. Both are on this machine, in one network namespace, so that the pod can also be reached directly.
func betweenNodes(ctx context.Context, b *bench) error {
	for range b.rounds {
		var found []beside
		if err := b.inNamespace(ctx, fmt.Sprint("far ", b.scaled(5, 1)), &found); err != nil {
			return err
		}
		b.addBeside("mesh", found, nil)
	}
	return nil
}

// farPod is a pod that is a bePod, and a Service: a node connects others only with what one leads to.
const farPod = `
apiVersion: v1
kind: Pod
metadata: {name: far, labels: {app: far}}
spec:
  containers:
  - name: far
    image: localhost/holon-web:demo
    command: [%q, -child, pod $(POD_IP)]
    env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
---
apiVersion: v1
kind: Service
metadata: {name: far}
spec: {selector: {app: far}, ports: [{port: 80, targetPort: %s}]}
`

func farJob(ctx context.Context, b *bench, job string) (_ any, err error) {
	var seconds int
	if _, err := fmt.Sscan(job, &seconds); err != nil {
		return nil, err
	}
	t, _, err := b.start(ctx, 2)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.end()) }()
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	manifest := filepath.Join(t.root, "far.yaml")
	if err := os.WriteFile(manifest, fmt.Appendf(nil, farPod, self, streamPort), 0o600); err != nil {
		return nil, err
	}
	if _, err := t.run(ctx, "--kubeconfig", filepath.Join(t.dir, "kubeconfig"), "apply", "-f", manifest); err != nil {
		return nil, err
	}
	var far pod
	if err := await(ctx, func() error {
		pods, err := t.pods(ctx, t.nodes[0])
		if err != nil || len(pods) != 1 || !pods[0].ready() {
			return errors.Join(err, errors.New("the pod is not ready"))
		}
		far = pods[0]
		return reachable(ctx, net.JoinHostPort(far.Status.PodIP, streamPort))
	}); err != nil {
		return nil, err
	}
	var found []beside
	return &found, withServiceNode(ctx, b.holon, func(n *serviceNode) error {
		found, err = n.compareFar(ctx, t, &far, time.Duration(seconds)*time.Second)
		return err
	})
}

// compareFar has the network process ask the daemon of the node that the pod is not on.
func (n *serviceNode) compareFar(ctx context.Context, t *testnet, far *pod, length time.Duration) ([]beside, error) {
	near := t.nodes[0]
	if near == far.Spec.NodeName {
		near = t.nodes[1]
	}
	if err := os.Symlink(filepath.Join(t.dir, near, agent.FarSocketName), filepath.Join(filepath.Dir(n.client.Socket), agent.FarSocketName)); err != nil {
		return nil, err
	}
	at, err := netip.ParseAddrPort(net.JoinHostPort(far.Status.PodIP, streamPort))
	if err != nil {
		return nil, err
	}
	s := serviceOf(1, 1, at)
	e := &s.Endpoints[0]
	e.Pod, e.Node, e.Far, e.Near = far.Metadata.Name, far.Spec.NodeName, true, network.Elsewhere
	if err := n.tell(ctx, network.Update{Services: []network.Service{s}}); err != nil {
		return nil, err
	}
	found, err := compareData(ctx, entrance(&s), at.String(), length, func(float64) error { return nil })
	if err != nil {
		return nil, err
	}
	connections, err := compareConnections(ctx, entrance(&s), at.String(), length)
	return append(found, connections...), err
}
