//go:build machines

package machines

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// story is two machines, and the administrator's laptop, where commands run at full speed.
type story struct {
	m1, m2 *machine
	laptop shell
}

const (
	readyPods = `holon get pods -o jsonpath='{range .items[*]}{.metadata.labels.app}@{.spec.nodeName}={.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}' |
		sed -n 's/=True//p' | sort | xargs`
	allReady = "^db@m2 deaf@m2 hello@m1 hello@m2$"
	page     = "curl -fsS --max-time 30 "
)

func TestTwoMachines(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	kubeconfig, accelerator := filepath.Join(t.TempDir(), "kubeconfig"), accelerator(t)
	bin, err := filepath.Abs("bin")
	if err != nil {
		t.Fatal(err)
	}
	s := &story{
		m1: boot(t, 1, accelerator), m2: boot(t, 2, accelerator),
		laptop: shell{"env", "KUBECONFIG=" + kubeconfig, "PATH=" + bin + ":" + os.Getenv("PATH"), "bash", "-c"},
	}
	if !t.Run("install", func(t *testing.T) { s.onBoth(t, install) }) || !t.Run("deploy", func(t *testing.T) { s.deploy(t, kubeconfig) }) {
		return
	}
	t.Run("cgroups v2", s.cgroups)
	t.Run("OOM shield", s.shield)
	t.Run("network", s.network)
	t.Run("restart", s.restart)
	t.Run("reboot", s.reboot)
	t.Run("uninstall", s.uninstall)
}

func (s *story) onBoth(t *testing.T, f func(*testing.T, *machine)) {
	for _, m := range []*machine{s.m1, s.m2} {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			f(t, m)
		})
	}
}

// install also stands in for the registry that the examples have their image from.
func install(t *testing.T, m *machine) {
	m.await(t, "running|degraded", "systemctl is-system-running || true")
	m.give(t, "dist/holon_*_amd64.deb", "holon.deb")
	m.run(t, `dpkg -i holon.deb; mkdir -p image/{bin,tmp}; cp /bin/busybox image/bin
		for p in sh httpd sleep tail tee; do ln -s busybox image/bin/$p; done
		tar -C image -c . | podman import --quiet --change ENV=PATH=/bin - busybox:1.37`)
}

func (s *story) deploy(t *testing.T, kubeconfig string) {
	// An emulated machine is too slow for the trial container and for the pings of a LAN, and may be for the command's patience.
	up := func(m *machine, flags string) {
		out, err := m.try("holon up --install --runtime podman --profile edge " + flags)
		if err != nil && !strings.Contains(out, "is not Ready yet") {
			t.Fatalf("%s: %v\n%s", m.name, err, out)
		}
	}
	up(s.m1, "")
	s.m1.await(t, "", "test -s /var/lib/holon/kubeconfig")
	if err := os.WriteFile(kubeconfig, []byte(s.m1.run(t, "cat /var/lib/holon/kubeconfig")), 0o600); err != nil {
		t.Fatal(err)
	}
	s.laptop.await(t, "m1 +Ready", "holon get nodes")
	up(s.m2, "--join "+regexp.MustCompile(`holon1\.[\w-]+`).FindString(s.m1.run(t, "holon token create")))
	s.laptop.await(t, `(?s)m1 +Ready.*m2 +Ready`, "holon get nodes")
	s.m1.run(t, "holon apply -f /usr/share/holon/examples/hello.yaml")
	s.laptop.run(t, "holon apply -f testnet/machines/testdata/story.yaml")
	s.laptop.await(t, allReady, readyPods)
}

func (s *story) cgroups(t *testing.T) {
	s.m1.expect(t, "^cgroup2fs$", "stat -f -c %T /sys/fs/cgroup")
	s.laptop.await(t, "^Failed$", "holon get pod hungry -o jsonpath={.status.phase}")
	s.laptop.expect(t, "^OOMKilled$", "holon get pod hungry -o jsonpath={.status.containerStatuses[0].state.terminated.reason}")
	s.m1.expect(t, "^$", "sleep 20; find / -xdev -maxdepth 2 -name oom") // conmon writes it, and holon removes it

	// Pods compete by the weights of their own groups, which are above those of their containers.
	weight := func(command string) int {
		out := s.m2.run(t, `cat /sys/fs/cgroup$(grep -o '/.*libpod_pod[^/]*' /proc/$(pgrep -fx '`+command+`')/cgroup)/cpu.weight`)
		weight, err := strconv.Atoi(out)
		if err != nil {
			t.Fatal(err)
		}
		return weight
	}
	if db, deaf := weight("sleep 1d"), weight("sleep 2d"); db < 2*deaf {
		t.Errorf("a pod that requests 500m has the weight %d, and one that requests 100m has %d", db, deaf)
	}
}

func (s *story) shield(t *testing.T) {
	s.m2.expect(t, "^-999\n-999$", `for pid in $(pgrep -f '^/usr/bin/holon (up|network)'); do cat /proc/$pid/oom_score_adj; done`)
	s.m2.expect(t, `^9\d\d$|^1000$`, `cat /proc/$(pgrep -fx 'sleep 2d')/oom_score_adj`)
	s.m2.expect(t, "^-997$", `cat /proc/$(pgrep -fx 'sleep 1d')/oom_score_adj`) // its QoS class is Guaranteed
	s.m2.expect(t, `/holon-network-\d+\.scope$`, `cat /proc/$(pgrep -f '^/usr/bin/holon network')/cgroup`)
}

func (s *story) network(t *testing.T) {
	s.m1.await(t, "started", page+s.laptop.run(t, "holon get pod db-0 -o jsonpath={.status.podIP}")+":8080/db")
	for _, m := range []*machine{s.m1, s.m2} {
		m.expect(t, "holon", "ip -o link show type wireguard")
		m.expect(t, `\s[1-9]\d*$`, "wg show all latest-handshakes")
		s.laptop.await(t, "Hello from m1", page+m.address+":30080")
		s.laptop.await(t, "Hello from m2", page+m.address+":30080")
		s.laptop.await(t, "Hello from m", page+m.address)
		m.expect(t, "^$", "dmesg | { grep 'netlink:' || true; }")
	}
}

func (s *story) restart(t *testing.T) {
	const survivors = "pgrep -f '^(sleep [12]d|httpd|/usr/bin/holon network)'; cat /srv/diary/db"
	before := s.m2.run(t, survivors)
	s.m2.run(t, "systemctl restart holon; holon update --timeout 10m")
	s.m2.expect(t, "^"+before+"$", survivors)
	s.laptop.await(t, allReady, readyPods)
}

func (s *story) reboot(t *testing.T) {
	const condition = `holon get node m2 -o jsonpath='{.status.conditions[?(@.type=="Ready")].reason} '; `
	s.m2.run(t, "systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot") // so that this command ends first
	var seen []string
	testenv.Within(t, patience, "m2 boots again", func() error {
		if s.m2.boots() >= 2 {
			return nil
		}
		now, _ := s.laptop.try(condition + readyPods)
		seen = slices.Compact(append(seen, now))
		return fmt.Errorf("m1 saw %q", seen)
	})
	t.Logf("m1 saw %q", seen)
	if !slices.Contains(seen, "NodeShutdown hello@m1 hello@m1") {
		t.Error("no stand-in took over while m2 was shutting down")
	}
	s.laptop.expect(t, "Hello from m1", page+s.m1.address+":30080")

	s.m2.await(t, "running|degraded", "systemctl is-system-running || true")
	t.Log(s.m2.run(t, "journalctl -b -1 -o short-monotonic -u holon | sed -n '/is shutting down/,$p'"))
	s.m2.expect(t, "^$", "journalctl -b -1 | { grep -E 'timed out. Killing|with signal SIGKILL|ordering cycle' || true; }")
	s.laptop.await(t, allReady, readyPods)
	s.m2.await(t, `(?s)started.*started`, "cat /srv/diary/db")
	s.m2.expect(t, "^started preStop SIGTERM flushed started$", "xargs </srv/diary/db")
	s.laptop.expect(t, "^0 137$", "holon get pods db-0 deaf-0 -o jsonpath='{.items[*].status.containerStatuses[0].lastState.terminated.exitCode}'")
	s.laptop.await(t, "Hello from m2", page+s.m1.address+":30080")
}

// traces prints what is left of holon on a machine. The kernel's threads do not count: they keep the name of their last work.
const traces = `podman ps -aq; podman pod ps -q; podman volume ls -q
	find /etc /run /tmp /usr /var /dev/shm /sys/fs/cgroup -xdev -iname '*holon*'
	{
		ps -N --ppid 2 -o comm; ip address; ip route show table all; ip rule; nft list ruleset; iptables-save; cat /proc/mounts
		podman network ls; systemctl list-units --all --plain
	} 2>&1 | grep -iE 'holon|httpd|conmon|libpod_pod|10\.96\.|10\.244\.' || true`

func (s *story) uninstall(t *testing.T) {
	s.m2.expect(t, "", "test -s /var/lib/holon/access.log")
	for _, m := range []*machine{s.m2, s.m1} {
		m.expect(t, "the node is uninstalled", "holon uninstall --yes")
		m.run(t, "dpkg --purge holon")
		m.expect(t, "^$", traces)
	}
}
