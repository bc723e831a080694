package live

import (
	"fmt"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// listensOnItsIP is a workload whose pods listen on the address that they were given.
const listensOnItsIP = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: web
        image: none
        command: ["web", "-listen", "[$(POD_IP)]:8080"]
        ports: [{containerPort: 8080}]
        env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
`

// TestIPv6Only has a host that gets its network after the start, of IPv6 only, and then another
// address. Pods of the process runtime have no other address than their host's.
func TestIPv6Only(t *testing.T) {
	testenv.Need(t, realNodes)
	dir := t.TempDir()
	d := runDaemon(t, dir, "", []string{
		"unshare", "--net", "sh", "-ec", `ip link set lo up; ip link add eth0 type veth peer name wire; ip link set wire up; ip link set eth0 up; exec "$@"`, "sh",
		holonProgram, "up", "--data-dir", dir, "--name", "six", "--runtime", "process",
	})
	t.Cleanup(func() {
		if r := command(t, "", "down", "--data-dir", dir); r.code != 0 {
			t.Error(r)
		}
	})
	d.awaitUp()
	testenv.Eventually(t, "it says that nobody reaches it", func() error {
		if said := d.words.String(); !strings.Contains(said, "six is up, but other machines cannot reach its API") || strings.Contains(said, "up: https://") {
			return fmt.Errorf("it says %s", said)
		}
		return nil
	})
	inside := func(args ...string) result {
		return execute(t, "", "nsenter", append([]string{"--target", fmt.Sprint(d.cmd.Process.Pid), "--net", "--"}, args...)...)
	}
	for i, ip := range []string{"2001:db8::1", "2001:db8::2"} {
		if r := inside("ip", "address", "add", ip+"/64", "dev", "eth0", "nodad"); r.code != 0 {
			t.Fatal(r)
		}
		if i == 0 {
			if r := d.apply(listensOnItsIP); r.code != 0 {
				t.Fatal(r)
			}
		} else if r := inside("ip", "address", "del", "2001:db8::1/64", "dev", "eth0"); r.code != 0 {
			t.Fatal(r)
		}
		testenv.Eventually(t, "all of it is at "+ip, func() error {
			if page := inside("timeout", "2", "bash", "-c", fmt.Sprintf(getPage, ip, "8080")); !strings.Contains(page.out, "hello from") {
				return fmt.Errorf("the pod: %v", page)
			}
			node := inside(holonProgram, "--kubeconfig", dir+"/kubeconfig", "get", "node", "six", "-o", `jsonpath={.status.addresses[0].address} {.metadata.annotations.holon\.dev/server}`)
			if want := ip + " https://[" + ip + "]:6443"; strings.TrimSpace(node.out) != want {
				return fmt.Errorf("the node is %v, want %s", node, want)
			}
			return nil
		})
	}
}
