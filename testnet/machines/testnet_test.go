//go:build machines

package machines

import (
	"testing"

	"holon/testnet/testenv"
)

// These are the first steps of `make demo`, with its private Podman. An emulated processor cannot keep five nodes in touch, so there is one.
func TestATestnetRunsContainers(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	m := boot(t, 1, accelerator(t))
	m.await(t, "running|degraded", "systemctl is-system-running || true")
	m.expect(t, "^cgroup2fs$", "stat -f -c %T /sys/fs/cgroup")
	m.give(t, "dist/holon_*_amd64.deb", "holon.deb")
	m.give(t, "bin/web", "web")
	m.give(t, "examples/web.yaml", "web.yaml")
	m.give(t, "examples/web-service.yaml", "service.yaml")
	m.run(t, `dpkg -i holon.deb; chmod +x web; sed -i 's/replicas: .*/replicas: 1/' web.yaml
		holon testnet up --nodes 1 --runtime podman --dir /tmp/net --timeout 10m
		holon testnet load-image localhost/holon-web:demo /bin/web=web
		holon --kubeconfig /tmp/net/kubeconfig apply -f web.yaml -f service.yaml`)
	const visit = "sleep 5; holon testnet exec n1 -- " + page + "http://web/"
	m.await(t, "^hello", visit)
	m.expect(t, "libpod", "cat /proc/$(pgrep -x web)/cgroup")

	m.run(t, "holon testnet kill n1")
	m.expect(t, "^$", "pgrep -x web || true")
	m.run(t, "holon testnet start n1")
	m.await(t, "^hello", visit)

	m.run(t, "holon testnet down; dpkg --purge holon")
	m.expect(t, "^$", traces)
}
