package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"holon/node/api/holonv1"
)

const podWithClaim = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %[1]s}
spec: {storageClassName: %[2]s, accessModes: [ReadWriteOnce], resources: {requests: {storage: %[3]s}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      nodeSelector: {%[5]s}
      containers:
      - {name: sleep, image: none, command: [sh, -c, 'echo $$$$ >%[4]s; exec sleep 86400'], volumeMounts: [{name: data, mountPath: /` + mountPath + `}]}
      volumes: [{name: data, persistentVolumeClaim: {claimName: %[1]s}}]
`

// anywhere is the node selector of a pod that can fail over.
const anywhere = ""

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
	if os.Getuid() != 0 {
		return errors.New("replicated volumes need root")
	}
	return b.withTestnet(ctx, 3, func(t *testnet) error {
		if _, err := t.awaitVoters(ctx); err != nil {
			return err
		}
		return body(&volumes{t})
	})
}

func (v *volumes) pidFile(name string) string { return filepath.Join(v.root, name+".pid") }

// add returns once the pod runs, and a replicated volume has its copy.
func (v *volumes) add(ctx context.Context, name, class, size, where string) (claim, error) {
	manifest := filepath.Join(v.root, name+".yaml")
	if err := os.WriteFile(manifest, fmt.Appendf(nil, podWithClaim, name, class, size, v.pidFile(name), where), 0o600); err != nil {
		return claim{}, err
	}
	if _, err := v.run(ctx, "--kubeconfig", filepath.Join(v.dir, "kubeconfig"), "apply", "-f", manifest); err != nil {
		return claim{}, err
	}
	c, err := v.awaitPod(ctx, name)
	if err == nil && class != "local" {
		_, err = v.awaitCopy(ctx, v.nodes[0], name)
	}
	return c, err
}

// awaitPod finds the process that has a volume now.
func (v *volumes) awaitPod(ctx context.Context, name string) (claim, error) {
	c := claim{name: name}
	err := await(ctx, func() error {
		text, err := os.ReadFile(v.pidFile(name))
		if err == nil {
			_, err = fmt.Sscan(string(text), &c.pid)
		}
		if err == nil {
			_, err = os.Stat(filepath.Dir(c.file()))
		}
		return err
	})
	return c, err
}

// awaitCopy returns the primary of a claim, once a node says that a copy may take over from it.
func (v *volumes) awaitCopy(ctx context.Context, asked, name string) (primary string, err error) {
	err = awaitEvery(ctx, 50*time.Millisecond, patience, func() error {
		var list holonv1.VolumeList
		if err := v.api(ctx, asked, "/apis/holon.dev/v1/volumes", &list); err != nil {
			return err
		}
		r := list.ReplicatedOf("default/" + name)
		if r == nil || r.Health != "Healthy" || !r.Images[1].TakesOver {
			return fmt.Errorf("%s has no current copy: %+v", name, r)
		}
		primary = r.Images[0].Node
		return nil
	})
	return primary, err
}
