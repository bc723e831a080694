package live

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"holon/testnet/registry"
	"holon/testnet/testenv"
)

// smallPodman is podmanURL on a file system of 400 MiB.
func smallPodman(t *testing.T) (n *network, url string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "live")
	if err == nil {
		err = syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=400m")
	}
	if err != nil {
		t.Fatal(err)
	}
	n = &network{t: t, dir: dir, kind: "podman", extra: timePerNode}
	t.Cleanup(func() {
		n.down()
		if err := errors.Join(syscall.Unmount(dir, syscall.MNT_DETACH), os.Remove(dir)); err != nil {
			t.Error(err)
		}
	})
	n.must("up", "--nodes", "1", "--runtime", "podman", "--timeout", upTime.String())
	n.must("kill", "n1")
	return n, "unix://" + n.at("net", "podman", "podman.sock")
}

// plainRegistry is one that the tests' Podmans may ask by HTTP.
func plainRegistry(t *testing.T) *registry.Registry {
	t.Helper()
	testenv.Need(t, realNodes)
	hub := registry.Start(t)
	conf := filepath.Join(os.Getenv("HOME"), ".config", "containers", "registries.conf.d", hub.Host)
	text := fmt.Appendf(nil, "[[registry]]\nlocation = %q\ninsecure = true\n", hub.Host)
	if err := errors.Join(os.WriteFile(conf, text, 0o600), os.Rename(conf, conf+".conf")); err != nil { // others read the directory
		t.Fatal(err)
	}
	return hub
}

const chatty = `
apiVersion: v1
kind: Pod
metadata: {name: chatty}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: flags, hostPath: {path: %[2]s}}]
  containers:
  - name: main
    image: %[1]s/used:1
    volumeMounts: [{name: flags, mountPath: /flags}]
    command: [sh, -c]
    args:
    - |
      for step in 0 1 2 3 4 5 6 7 8; do
        until [ -e /flags/go$step ]; do busybox sleep 0.1; done
        busybox awk -v s=$step 'BEGIN { for (n = 1; n <= 5000; n++) printf "%%d %%01000d\n", s*5000+n, 0 }'
        : > /flags/done$step
      done
      exec busybox sleep 1000
`

// TestDiskDoesNotFill has a container log 47 MB while its daemon is down, and then fills the disk of a real Podman.
func TestDiskDoesNotFill(t *testing.T) {
	t.Parallel()
	hub, flags := plainRegistry(t), t.TempDir()
	busybox, err := os.ReadFile("/bin/busybox")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"used", "unused", "withdrawn", "hosts"} {
		hub.Push(t, name, "1", goruntime.GOARCH, map[string][]byte{"/bin/sh": busybox, "/bin/busybox": busybox, "/" + name: make([]byte, 5<<20)})
	}
	small, url := smallPodman(t)
	if r := execute(t, "", "podman", "--remote", "--url", url, "pull", "--quiet", hub.Host+"/hosts:1"); r.code != 0 {
		t.Fatal(r)
	}
	a := startOnPodman(t, filepath.Join(t.TempDir(), "a"), url)
	project := filepath.Join(t.TempDir(), "compose.yaml")
	text := fmt.Sprintf("services: {a: {image: '%s/unused:1'}, b: {image: '%[1]s/withdrawn:1'}, c: {image: '%[1]s/hosts:1'}}", hub.Host)
	if err := os.WriteFile(project, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := a.apply(fmt.Sprintf(chatty, hub.Host, flags)); r.code != 0 {
		t.Fatal(r)
	}
	a.must("compose", "-f", project, "-p", "old", "pull")
	testenv.Eventually(t, "chatty runs", func() error { return says(a.ask("get", "pods"), "chatty", "1/1") })

	_ = a.cmd.Process.Kill()
	<-a.exited
	for step := range 9 {
		if err := os.WriteFile(filepath.Join(flags, fmt.Sprint("go", step)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "it has logged", func() error { _, err := os.Stat(filepath.Join(flags, fmt.Sprint("done", step))); return err })
	}
	a = runDaemon(t, a.dir, a.ip, a.cmd.Args).awaitUp()
	testenv.Eventually(t, "the log is there", func() error { return says(a.ask("logs", "chatty", "--tail", "1"), "45000 ") })
	lines := strings.Split(strings.TrimSpace(a.must("logs", "chatty")), "\n")[1:] // the first may be cut
	t.Logf("%d of 45000 lines are kept", len(lines))
	for i, line := range lines {
		if !strings.HasPrefix(line, strconv.Itoa(45001-len(lines)+i)+" ") || len(lines) < 10000 || len(lines) > 21000 {
			t.Fatalf("line %d of %d is %.20s", i, len(lines), line)
		}
	}

	hub.Before(func(w http.ResponseWriter, r *http.Request) bool {
		withdrawn := strings.Contains(r.URL.Path, "/withdrawn/")
		if withdrawn {
			http.NotFound(w, r)
		}
		return withdrawn
	})
	filler, err := os.Create(small.at("filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	for block := make([]byte, 1<<20); err == nil; {
		_, err = filler.Write(block)
	}
	if size, _ := filler.Seek(0, 1); !errors.Is(err, syscall.ENOSPC) || filler.Truncate(size-1<<20) != nil { // Podman writes to remove
		t.Fatal(err)
	}
	testenv.Eventually(t, "an image goes", func() error { return says(a.ask("events", "-A"), "ImageRemoved", "/unused:1") })
	testenv.Eventually(t, "the node says why no other does", func() error {
		return says(a.ask("status", "-o", "json"), "in use: 1;", "last or spare copies: 1")
	})
	list := a.ask("image", "ls")
	t.Logf("image ls:\n%s", list.out)
	err = errors.Join(says(list, "/used:1", "registry", "pod/chatty"), says(list, "/withdrawn:1", "ago"), says(list, "/hosts:1", "host "))
	if err != nil || strings.Contains(list.out, "/unused:1") {
		t.Fatal(err, list)
	}
	if r := a.ask("image", "rm", hub.Host+"/withdrawn:1"); r.code != 1 || !strings.Contains(r.err, "no copy would be left") {
		t.Errorf("the last copy: %v", r)
	}
	a.must("image", "rm", "--force", hub.Host+"/withdrawn:1")
	if list := a.must("image", "ls"); strings.Contains(list, "/withdrawn:1") {
		t.Error(list)
	}
	if err := filler.Truncate(0); err != nil {
		t.Fatal(err)
	}
}
