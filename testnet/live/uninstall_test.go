package live

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/creack/pty"

	"holon/testnet/testenv"
)

// keeper has a volume, and logs its process ID.
const keeper = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: keeper}
spec:
  volumes: [{name: v, persistentVolumeClaim: {claimName: notes}}]
  containers: [{name: c, image: none, command: [sh, -c, "echo $$$$; exec sleep 1000"], volumeMounts: [{name: v, mountPath: /v}]}]
`

const everywhere = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: everywhere}
spec:
  selector: {matchLabels: {app: everywhere}}
  template:
    metadata: {labels: {app: everywhere}}
    spec: {containers: [{name: c, image: none, command: [sleep, "1000"]}]}
`

// here types a command about the daemon's data directory, and wants an exit code and some words.
func (d *daemon) here(line string, code int, says ...string) string {
	d.t.Helper()
	r := command(d.t, "", append(strings.Fields(line), "--data-dir", d.dir)...)
	for _, s := range append(says, "") {
		if r.code != code || !strings.Contains(r.out+r.err, s) {
			d.t.Fatalf("holon %s: want exit code %d and %q: %v", line, code, s, r)
		}
	}
	return r.out + r.err
}

// awaitMatch waits until a program has written something, and returns the last group of the pattern.
func (w *words) awaitMatch(t testing.TB, pattern string) string {
	t.Helper()
	var match []string
	testenv.Eventually(t, "it says "+pattern, func() error {
		if match = regexp.MustCompile(pattern).FindStringSubmatch(w.String()); match == nil {
			return fmt.Errorf("it has said: %s", w)
		}
		return nil
	})
	return match[len(match)-1]
}

// onTerminal gives a command to start a daemon under, so that it writes to a terminal, and what that shows.
func onTerminal(t *testing.T) (before []string, screen *words) {
	t.Helper()
	master, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	screen, done := new(words), make(chan struct{})
	go func() { io.Copy(screen, master); close(done) }()
	t.Cleanup(func() { tty.Close(); master.Close(); <-done })
	return []string{"sh", "-c", `exec "$@" 2>` + tty.Name(), "sh"}, screen
}

// TestFromAMistakeToRemoval follows a second machine that fails to start, creates a cluster by mistake, joins the right
// one by what that has printed, and is removed.
func TestFromAMistakeToRemoval(t *testing.T) {
	t.Parallel()
	terminal, screen := onTerminal(t)
	first := startDaemon(t, filepath.Join(t.TempDir(), "a"), loneAddress(), terminal).awaitUp()
	token := screen.awaitMatch(t, `holon up --join (\S+)\s`)

	dir, ip := filepath.Join(t.TempDir(), "b"), loneAddress()
	taken, err := net.Listen("tcp", ip+":6443")
	if err != nil {
		t.Fatal(err)
	}
	startDaemon(t, dir, ip, nil).fails("in use")
	taken.Close()
	second := startDaemon(t, dir, ip, nil).awaitUp()
	second.apply(keeper)
	second.must("wait", "--for=condition=Ready", "pod/keeper", "--timeout=1m")
	second.here("uninstall", 2, "the whole cluster", "claim default/notes", "--yes")
	var pid string
	testenv.Eventually(t, "the pod says which process it is", func() error {
		_, err := fmt.Sscan(second.must("logs", "keeper"), &pid)
		return err
	})
	runs := func() bool {
		line, _ := os.ReadFile("/proc/" + pid + "/cmdline")
		return strings.Contains(string(line), "sleep")
	}
	second.stop()
	second.words.awaitMatch(t, "still running: 1 pod.*holon down")
	if strings.Contains(second.words.String(), "holon1.") || !runs() {
		t.Fatalf("a token is in the log, or the pod has stopped: %s", second.words)
	}

	startDaemon(t, dir, ip, nil, "--join", token).fails("'holon node leave --data-dir " + dir + "'")
	if said := second.here("node leave", 0, "left the cluster"); runs() || strings.Contains(said, "evict") {
		t.Fatalf("the pod is still running, or there is talk of other members: %s", said)
	}
	second = startDaemon(t, dir, ip, nil, "--join", token).awaitUp()
	testenv.Eventually(t, "it is a member", func() error { return sees(first, "b") })
	startDaemon(t, filepath.Join(t.TempDir(), "c"), loneAddress(), nil, "--join", token).fails("token")
	first.apply(everywhere)
	first.must("rollout", "status", "daemonset/everywhere")

	if said := second.here("uninstall --yes", 0, "volume pvc-", "b has left the cluster"); strings.Contains(said, "moving pods") {
		t.Errorf("it has waited for the pod of a DaemonSet to move: %s", said)
	}
	first.stop()
	first.here("down", 0, "the node is down")
	first.here("uninstall --keep-data", 0, "kept")
	first.here("uninstall --yes", 0, "uninstalled")
	first.here("uninstall", 0, "nothing to uninstall")
	for _, d := range []*daemon{first, second} {
		if left, err := os.ReadDir(d.dir); err == nil {
			t.Errorf("%s is left, with %v", d.dir, left)
		}
	}
}
