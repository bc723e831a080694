package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"holon/node/api/holonv1"
)

// primaryNode runs all pods that have volumes.
const primaryNode = "n1"

const podWithClaim = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %[1]s}
spec: {storageClassName: %[2]s, accessModes: [ReadWriteOnce], resources: {requests: {storage: %[3]s}}}
---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s}
spec:
  nodeSelector: {kubernetes.io/hostname: ` + primaryNode + `}
  containers:
  - {name: sleep, image: none, command: [sh, -c, 'echo $$$$ >%[4]s; exec sleep 86400'], volumeMounts: [{name: data, mountPath: /` + mountPath + `}]}
  volumes: [{name: data, persistentVolumeClaim: {claimName: %[1]s}}]
`

// mountPath is where a pod of the process runtime finds its volume, below its working directory.
const mountPath = "volume"

// volumes is a testnet of three voters, with a pod for each volume. The pods only keep them mounted.
type volumes struct{ *testnet }

// claim is a volume, and the process of its pod.
type claim struct {
	name string
	pid  int
}

// file is the one that the bench writes in a volume.
func (c claim) file() string { return fmt.Sprintf("/proc/%d/cwd/%s/file", c.pid, mountPath) }

func (b *bench) withVolumes(ctx context.Context, body func(v *volumes) error) error {
	return b.withProcessRuntime(ctx, 3, func(t *testnet, _ time.Duration) error {
		if err := t.awaitVoters(ctx); err != nil {
			return err
		}
		return body(&volumes{t})
	})
}

// add returns once the pod runs, and a replicated volume has its copy.
func (v *volumes) add(ctx context.Context, name, class, size string) (claim, error) {
	c, manifest, pidFile := claim{name: name}, filepath.Join(v.root, name+".yaml"), filepath.Join(v.root, name+".pid")
	if err := os.WriteFile(manifest, fmt.Appendf(nil, podWithClaim, name, class, size, pidFile), 0o600); err != nil {
		return c, err
	}
	if _, err := v.run(ctx, "--kubeconfig", filepath.Join(v.dir, "kubeconfig"), "apply", "-f", manifest); err != nil {
		return c, err
	}
	err := await(ctx, func() error {
		text, err := os.ReadFile(pidFile)
		if err == nil {
			_, err = fmt.Sscan(string(text), &c.pid)
		}
		return err
	})
	if err != nil {
		return c, fmt.Errorf("the pod %s has not started: %w", name, err)
	}
	if class != "local" {
		_, err = v.awaitCopy(ctx, name)
	}
	return c, err
}

// awaitCopy returns the node of a claim's copy, once that may take over.
func (v *volumes) awaitCopy(ctx context.Context, name string) (node string, err error) {
	err = awaitEvery(ctx, time.Second/2, patience, func() error {
		var list holonv1.VolumeList
		if err := v.api(ctx, primaryNode, "/apis/holon.dev/v1/volumes", &list); err != nil {
			return err
		}
		r := list.ReplicatedOf("default/" + name)
		if r == nil || r.Health != "Healthy" || !r.Images[1].TakesOver {
			return fmt.Errorf("%s has no current copy: %+v", name, r)
		}
		node = r.Images[1].Node
		return nil
	})
	return node, err
}

// images lists the files of all images on all nodes.
func (v *volumes) images() ([]string, error) {
	return filepath.Glob(filepath.Join(v.dir, "*", "disks", "*", "image"))
}

// diskPIDs lists the disk process of a node and its child, the holder.
func (v *volumes) diskPIDs(node string) ([]int, error) {
	text, err := os.ReadFile(filepath.Join(v.dir, node, "disk.pid"))
	var process struct{ PID int }
	if err := errors.Join(err, json.Unmarshal(text, &process)); err != nil {
		return nil, fmt.Errorf("the disk process of %s: %w", node, err)
	}
	pids := []int{process.PID}
	all, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, status := range all {
		if procNumber(status, "PPid") == process.PID {
			pids = append(pids, procNumber(status, "Pid"))
		}
	}
	return pids, nil
}
