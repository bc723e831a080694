//go:build install

package install

import (
	"bytes"
	"os/exec"
	"syscall"
	"testing"

	"holon/testnet/testenv"
)

// The index of a DaemonSet's slot has more than 32 bits.
const daemonSet = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: each}
spec:
  selector: {matchLabels: {app: each}}
  template:
    metadata: {labels: {app: each}}
    spec: {containers: [{name: c, image: none, command: ["true"]}]}
`

// A node from each ARM package starts, stores and schedules, and this machine's own program goes on from its disk.
// No container runs: an emulated program cannot start itself without binfmt_misc, which would change the host.
func TestARM(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	for arch, emulator := range map[string]string{"armhf": "qemu-arm-static", "arm64": "qemu-aarch64-static"} {
		t.Run(arch, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("HOLON_DATA_DIR", dir+"/data")
			t.Setenv("KUBECONFIG", "")
			host(t, `dpkg-deb -x dist/holon_*_$1.deb "$2"; echo "$3" >"$2/each.yaml"`, arch, dir, daemonSet)
			emulated := []string{emulator, dir + "/usr/bin/holon"}
			ask := func(pattern string, args ...string) string {
				return await(t, pattern, func() (string, error) { return output(append(emulated, args...)...) })
			}
			stop := startNode(t, emulated...)
			ask("^arm(64)? True$", "get", "node", "pi", "-o",
				`jsonpath={.status.nodeInfo.architecture} {.status.conditions[?(@.type=="Ready")].status}`)
			ask("created", "apply", "-f", dir+"/each.yaml")
			pods := []string{"get", "pods", "-o", "jsonpath={.items[*].metadata.name} {.items[*].spec.nodeName}"}
			pod := ask(`^each-\w+ pi$`, pods...)
			stop()
			startNode(t, "bin/holon")
			ask("^"+pod+"$", pods...)
		})
	}
}

// startNode runs a node in a PID namespace, so that whatever it starts ends with it.
func startNode(t *testing.T, program ...string) (stop func()) {
	var log bytes.Buffer
	args := append([]string{"--mount-proc"}, program...)
	node := exec.Command("unshare", append(args, "up", "--name=pi", "--runtime=process", "--config=/dev/null")...)
	node.Stdout, node.Stderr = &log, &log
	node.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() { node.Process.Kill(); node.Wait() }
	t.Cleanup(func() { stop(); t.Log(&log) })
	return stop
}
