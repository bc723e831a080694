package live

import (
	"os"
	goruntime "runtime"
	"strings"
	"testing"

	"holon/testnet/registry"
	"holon/testnet/testenv"
)

// nginx is what everybody writes first.
const nginx = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: nginx}
spec:
  replicas: 2
  selector: {matchLabels: {app: nginx}}
  template:
    metadata: {labels: {app: nginx}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: nginx
        image: nginx:1.27
        command: [/bin/busybox, sleep, "1000"]
`

// TestShortNamesComeFromDockerHub: a Podman that is configured as Debian's is, but for one
// file that names a mirror of Docker Hub, gets what a manifest calls nginx:1.27 from there.
func TestShortNamesComeFromDockerHub(t *testing.T) {
	testenv.Need(t, realNodes)
	hub := registry.Start(t)
	program, err := os.ReadFile("/bin/busybox")
	if err != nil {
		t.Fatal(err)
	}
	hub.Push(t, "library/nginx", "1.27", goruntime.GOARCH, map[string][]byte{"/bin/busybox": program})
	home := t.TempDir()
	if err := hub.Configure(home); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", home)
	n := up(t, 2, "podman")
	n.apply("n1", nginx)
	testenv.Eventually(t, "nginx is ready", func() error { return says(n.ask("n1", "get", "deployment", "nginx"), "nginx", "2/2") })
	if r := n.ask("n1", "get", "pods", "-o", "jsonpath={.items[*].spec.containers[*].image}"); strings.TrimSpace(r.out) != "nginx:1.27 nginx:1.27" {
		t.Errorf("the pods have the images %v", r)
	}
	if hub.Asked("/v2/library/nginx/manifests/1.27") == 0 {
		t.Error("nobody asked for it")
	}
}
