package live

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// counting says at each start how often it has started with its data.
const counting = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
      - name: main
        image: localhost/holon-tools:live
        command: [sh, -c, "echo start >> $HOLON_POD_DIR/mnt/starts; echo starts: $(cat $HOLON_POD_DIR/mnt/starts); trap 'exit 0' TERM; while :; do sleep 0.2; done"]
        volumeMounts: [{name: data, mountPath: /mnt}]
`

// TestTheDataStaysWithItsRuntime: a Podman whose socket is late, and one that is given up.
func TestTheDataStaysWithItsRuntime(t *testing.T) {
	t.Parallel()
	maker, url := podmanURL(t)
	maker.loadTools("sh", "sleep", "cat")
	base := t.TempDir()
	socket := filepath.Join(base, "podman.sock")
	switchOn := func() {
		if err := os.Symlink(strings.TrimPrefix(url, "unix://"), socket); err != nil {
			t.Fatal(err)
		}
	}
	dir, ip := filepath.Join(base, "n"), loneAddress()
	boot := func() *daemon {
		return startDaemon(t, dir, ip, nil, "--runtime", "auto", "--podman-url", "unix://"+socket)
	}
	change := func(to string) result {
		return command(t, "", "node", "runtime", to, "--data-dir", dir, "--podman-url", "unix://"+socket)
	}
	started := func(d *daemon, times int) {
		t.Helper()
		want := "starts:" + strings.Repeat(" start", times)
		testenv.Eventually(t, fmt.Sprintf("the database has started with its data %d times", times), func() error { return logged(d.ask("logs", "db-0"), want) })
	}

	switchOn()
	d := boot().awaitUp()
	if r := d.apply(counting); r.code != 0 {
		t.Fatal(r)
	}
	started(d, 1)
	if r := change("process"); r.code == 0 || !strings.Contains(r.err, "'holon down' first") {
		t.Errorf("a node that runs gets another runtime: %v", r)
	}
	pods := d.must("get", "pods", "-o", "jsonpath={.items[*].metadata.uid}")
	d.stop()

	if err := os.Remove(socket); err != nil {
		t.Fatal(err)
	}
	d = boot()
	testenv.Eventually(t, "the node waits for Podman", func() error { return says(d.ask("get", "nodes"), "NotReady") })
	if said := d.words.String(); !strings.Contains(said, "podman, as before, but it does not respond") || !strings.Contains(said, "'holon node runtime process'") {
		t.Errorf("it says %s", said)
	}
	if r := d.ask("status"); !strings.Contains(r.out, "n is waiting for its container runtime") {
		t.Errorf("the status does not say what it waits for: %v", r)
	}
	if _, err := os.Stat(filepath.Join(dir, "process")); err == nil {
		t.Error("there is something of the process runtime")
	}
	switchOn()
	d.awaitUp()
	started(d, 1)
	if now := d.must("get", "pods", "-o", "jsonpath={.items[*].metadata.uid}"); now != pods {
		t.Errorf("the pod is another one: %s, was %s", now, pods)
	}

	if r := command(t, "", "down", "--data-dir", dir); r.code != 0 {
		t.Fatal(r)
	}
	if r := change("process"); r.code != 0 {
		t.Fatal(r)
	}
	d = boot().awaitUp()
	started(d, 2)
	d.stop()
	startDaemon(t, dir, ip, nil, "--runtime", "podman").fails("process has 1 pod and 1 volume", "'holon node runtime podman'")
	if r := command(t, "", "node", "runtime", "podman", "--data-dir", dir); r.code == 0 || !strings.Contains(r.err, "still has 1 pod") {
		t.Errorf("the runtime is changed below a pod: %v", r)
	}
	boot().awaitUp()
	if r := command(t, "", "down", "--data-dir", dir); r.code != 0 {
		t.Error(r)
	}
}

// logged reports whether a log has a line.
func logged(r result, line string) error {
	for l := range strings.Lines(r.out) {
		if strings.TrimSpace(l) == line {
			return nil
		}
	}
	return fmt.Errorf("no line %q: %v", line, r)
}
