package real

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// machinesLAN begins the addresses on the bridge between machines, which leads nowhere. The test itself has .254.
const machinesLAN = "10.78.0."

// machine is a Debian 12 that boots systemd under systemd-nspawn, for what hosts cannot show: a shutdown. Its data directory is a
// file system of its own, in its fstab.
type machine struct {
	t         *testing.T
	name, dir string
	cgroups   string
	nspawn    *exec.Cmd
	ended     chan struct{} // closed when nspawn has
	pid       string        // of its systemd; empty: it is off
}

// script runs shell commands outside the machines.
func script(text string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-euo", "pipefail", "-c", text, "bash"}, args...)...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func mustScript(t *testing.T, text string, args ...string) string {
	t.Helper()
	out, err := script(text, args...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", text, err, out)
	}
	return out
}

func makeMachinesLAN(t *testing.T) {
	mustScript(t, `ip link add machines address 02:00:00:00:00:fe type bridge mcast_snooping 0
		ip address add "$1"254/24 dev machines; ip link set machines up`, machinesLAN)
	t.Cleanup(func() { mustScript(t, "ip link delete machines") })
}

// furnish writes what a machine has beyond the root of testnet/install. A container gets no loop devices from the kernel, cannot raise
// limits as crun would, and may have no cgroup controllers.
const furnish = `cd "$1"; mkdir -p fs work storage disks upper/{usr/local/bin,var/lib/holon,etc/{containers,systemd/network,systemd/system/{sysinit,multi-user}.target.wants}}
for disk in first second; do truncate -s 2G disks/$disk; mkfs.$4 -q disks/$disk >/dev/null; done
cd upper; cp "$5" usr/local/bin/holon; cd etc
echo "127.0.0.1 localhost $2" >hosts
echo "/disks/first /var/lib/holon $4 loop" >fstab
printf '[Match]\nName=host0\n[Network]\nAddress=%s/24\nGateway=%s.254\nLinkLocalAddressing=no\n' "$3" "${3%.*}" >systemd/network/10-lan.network
ln -s /lib/systemd/system/systemd-networkd.service systemd/system/multi-user.target.wants
cat >systemd/system/loops.service <<'END'
[Unit]
DefaultDependencies=no
Before=local-fs-pre.target
Wants=local-fs-pre.target
[Service]
Type=oneshot
ExecStart=sh -ec 'for n in $$(seq 0 255); do mknod /dev/loop$$n b 7 $$n; done'
END
ln -s ../loops.service systemd/system/sysinit.target.wants
cat >containers/containers.conf <<END
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
pids_limit = 0
keyring = false
[engine]
runtime = "runc"
END
cat >containers/storage.conf <<END
[storage]
driver = "overlay"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/storage"
[storage.options]
additionalimagestores = ["/images"]
END`

// newMachine boots one at the address that ends with a number.
func newMachine(t *testing.T, name string, number int, fileSystem string) *machine {
	t.Helper()
	m := &machine{t: t, name: name, dir: t.TempDir()}
	mustScript(t, furnish, m.dir, name, fmt.Sprint(machinesLAN, number), fileSystem, testenv.Bin("holon"))
	// systemd keeps its units in each of these hierarchies, and nspawn uses one name in all.
	m.cgroups = mustScript(t, `for at in /sys/fs/cgroup{,/unified,/systemd}; do
		[ ! -e $at/cgroup.procs ] || { mkdir $at/holon-$1-$$; echo $at/holon-$1-$$; }; done`, name)
	t.Cleanup(m.remove)
	m.powerOn()
	return m
}

func (m *machine) powerOn() {
	m.t.Helper()
	const boot = `for g in $0; do echo $$ >$g/cgroup.procs; done; exec >>console 2>&1; mount -t tmpfs tmpfs /run
		mount -t overlay overlay -o "lowerdir=$1,upperdir=upper,workdir=work" fs; shift; exec "$@"`
	m.nspawn = exec.Command("unshare", "--mount", "sh", "-ec", boot, m.cgroups, testenv.Bin("_debian", "podman"),
		"systemd-nspawn", "--boot", "--register=no", "--keep-unit", "--console=read-only", "--link-journal=no", "--resolv-conf=off",
		"--directory=fs", "--machine="+m.name, "--network-bridge=machines", "--system-call-filter=@keyring bpf", "--capability=CAP_IPC_LOCK",
		"--bind=/dev/fuse", "--bind=/dev/loop-control", "--bind="+filepath.Join(m.dir, "disks")+":/disks", "--bind="+testenv.Bin("_real", "store")+":/images",
		"--bind="+filepath.Join(m.dir, "storage")+":/var/lib/containers") // Podman's overlays cannot lie on another one
	m.nspawn.Dir = m.dir
	m.nspawn.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1", "SYSTEMD_NSPAWN_API_VFS_WRITABLE=network")
	m.nspawn.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := m.nspawn.Start(); err != nil {
		m.t.Fatal(err)
	}
	nspawn, ended := m.nspawn, make(chan struct{})
	m.ended = ended
	go func() { nspawn.Wait(); close(ended) }() // remove waits for it
	testenv.Within(m.t, patience, m.name+" boots", func() error {
		pid, err := script(`pgrep -x -P "$1" systemd || { tail "$2/console"; false; }`, fmt.Sprint(nspawn.Process.Pid), m.dir)
		if err == nil {
			m.pid = pid
		}
		return testenv.Unless(err == nil, err, pid)
	})
	m.await("systemctl is-active multi-user.target; mountpoint /var/lib/holon")
}

// powerOff shuts machines down in the same moment, as a UPS does.
func powerOff(machines ...*machine) {
	for _, m := range machines {
		const sigPowerOff = syscall.Signal(34 + 4) // SIGRTMIN+4, see systemd(1)
		mustScript(m.t, `kill -"$1" "$2"`, fmt.Sprint(int(sigPowerOff)), m.pid)
	}
	for _, m := range machines {
		select {
		case <-m.ended:
		case <-time.After(patience):
			m.t.Fatalf("%s is still on after %v", m.name, patience)
		}
		m.pid = ""
		m.unplug()
	}
}

// unplug removes the machine's cable, whose name the kernel would free too late for the next boot.
func (m *machine) unplug() { script(`ip link delete "vb-$1"`, m.name) }

func (m *machine) remove() {
	if m.pid != "" {
		if m.t.Failed() {
			out, _ := m.try("set +e; holon status; holon volume ls; holon quorum; holon get pods -o wide; journalctl --no-pager -o short -n 60 -u holon; tail /var/lib/holon/disk.log")
			m.t.Logf("%s:\n%s", m.name, out)
		}
		// Not by SIGKILL: the kernel may wait forever for a volume whose disk process has ended with all others.
		powerOff(m)
	}
	if m.ended != nil {
		m.nspawn.Process.Signal(syscall.SIGTERM)
		<-m.ended
	}
	testenv.Within(m.t, patience, "the control groups of "+m.name+" are removed", func() error {
		out, err := script(`for g in $1; do [ ! -e $g ] || find $g -type d -delete; done`, m.cgroups)
		return testenv.Unless(err == nil, err, out)
	})
}

// try types a line as root.
func (m *machine) try(line string) (string, error) {
	return script(`exec nsenter --target "$1" --all env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin bash -eo pipefail -c "$2"`, m.pid, line)
}

func (m *machine) run(line string) string {
	m.t.Helper()
	began := time.Now()
	out, err := m.try(line)
	if err != nil {
		m.t.Fatalf("%s# %s\n%s\n%v", m.name, line, out, err)
	}
	m.t.Logf("%s# %.100s: %.0f s\n%.1500s", m.name, line, time.Since(began).Seconds(), out)
	return out
}

// await repeats a line until it succeeds.
func (m *machine) await(line string) (out string) {
	m.t.Helper()
	testenv.Within(m.t, patience, m.name+"# "+line, func() (err error) {
		out, err = m.try(line)
		return testenv.Unless(err == nil, err, out)
	})
	return out
}
