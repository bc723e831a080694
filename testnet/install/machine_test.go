//go:build install

package install

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"holon/testnet/testenv"
)

const (
	patience    = 3 * time.Minute
	commandTime = 20 * time.Minute // one of them compiles holon
)

// TestMain runs the tests at the top of the checkout, with mounts and a network of their own: a bridge that leads nowhere.
func TestMain(m *testing.M) {
	testenv.Isolate(testenv.Script(`mount -t tmpfs tmpfs /run
		ip link add lan address 02:00:00:00:00:fe type bridge mcast_snooping 0; ip address add 10.77.0.254/24 dev lan; ip link set lan up`),
		func() error { return os.Chdir("../..") })
	os.Exit(m.Run())
}

func output(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// host runs a script outside the machines.
func host(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := output(append([]string{"bash", "-euo", "pipefail", "-c", script, "bash"}, args...)...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// await repeats something until it succeeds with output that matches the pattern.
func await(t *testing.T, pattern string, try func() (string, error)) string {
	t.Helper()
	var out string
	testenv.Within(t, patience, "output that matches "+pattern, func() (err error) {
		out, err = try()
		return testenv.Unless(err == nil && regexp.MustCompile(pattern).MatchString(out), err, out)
	})
	return out
}

// machine is a Debian 12 under systemd-nspawn.
type machine struct {
	t             *testing.T
	name, address string
	root          string
	command       []string  // that boots it
	nspawn        *exec.Cmd // which ends with the machine
	pid           string    // of its systemd
}

// nested is what Podman needs in a container, which cannot raise limits, as crun would, and may have no cgroup controllers.
const nested = `[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
pids_limit = 0
keyring = false
[engine]
runtime = "runc"
`

// boot starts the machine with this number from one of the roots of roots.sh.
func boot(t *testing.T, number int, from string, flags ...string) *machine {
	t.Helper()
	dir := t.TempDir()
	m := &machine{t: t, name: fmt.Sprint("m", number), address: fmt.Sprint("10.77.0.", number), root: filepath.Join(dir, "fs")}
	overlay(t, "bin/_debian/"+from, m.root)
	host(t, `cd "$1"; mkdir -p storage fs/etc/containers; echo "$2" >fs/etc/containers/containers.conf
		echo "127.0.0.1 localhost $3" >fs/etc/hosts`, dir, nested, m.name)
	group := cgroup(t, m.name)
	m.command = append([]string{"-ec", `for g in $0; do echo $$ >$g/cgroup.procs; done; exec "$@" >>console 2>&1`, group,
		"systemd-nspawn", "--boot", "--register=no", "--keep-unit", "--console=read-only", "--link-journal=no", "--resolv-conf=off",
		"--directory=" + m.root, "--machine=" + m.name, "--network-bridge=lan", "--system-call-filter=@keyring bpf",
		"--bind=" + dir + "/storage:/var/lib/containers", // Podman's overlays cannot lie on another one
	}, flags...)
	t.Cleanup(func() {
		if t.Failed() {
			journal, _ := m.try("sudo journalctl --no-pager -n 15 -u holon; sudo tail /var/lib/holon/network.log")
			t.Logf("%s:\n%s\n%s", m.name, host(t, `tail -n 5 "$1/console"`, dir), journal)
		}
		m.unplug()
		output("sh", "-c", `kill -KILL $0`, m.pid)
		if m.nspawn.Process != nil {
			m.nspawn.Process.Signal(syscall.SIGTERM)
			m.nspawn.Wait()
		}
	})
	m.powerOn()
	return m
}

func (m *machine) powerOn() {
	m.t.Helper()
	m.nspawn = exec.Command("sh", m.command...)
	m.nspawn.Dir = filepath.Dir(m.root)
	m.nspawn.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1", "SYSTEMD_NSPAWN_API_VFS_WRITABLE=network")
	m.nspawn.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := m.nspawn.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.pid = await(m.t, `^\d+$`, func() (string, error) {
		return output("pgrep", "-x", "-P", fmt.Sprint(m.nspawn.Process.Pid), "systemd")
	})
	m.await("running|degraded", "systemctl is-system-running || true")
	m.run("sudo sh -ec 'ip address add " + m.address + "/24 dev host0; ip link set host0 up; ip route add default via 10.77.0.254'")
}

// powerOff shuts the machine down in good order.
func (m *machine) powerOff() {
	m.t.Helper()
	m.try("sudo systemctl poweroff") // the shutdown may end this command
	if err := m.nspawn.Wait(); err != nil {
		m.t.Fatal(err)
	}
	m.pid = ""
	m.unplug()
}

// unplug removes the machine's cable, whose name the kernel would free too late for the next boot.
func (m *machine) unplug() { output("ip", "link", "delete", "vb-"+m.name) }

// overlay mounts a writable copy of a directory.
func overlay(t *testing.T, of, at string) {
	t.Helper()
	host(t, `mkdir "$2"{,.upper,.work}; mount -t overlay overlay -o "lowerdir=$1,upperdir=$2.upper,workdir=$2.work" "$2"`, of, at)
	t.Cleanup(func() { host(t, `umount --lazy "$1"`, at) })
}

// cgroup makes a group in each hierarchy that systemd keeps its units in, and lists them. nspawn uses one name in all.
func cgroup(t *testing.T, name string) string {
	t.Helper()
	groups := host(t, `for at in /sys/fs/cgroup{,/unified,/systemd}; do
		[ ! -e $at/cgroup.procs ] || { mkdir $at/holon-$1-$$; echo $at/holon-$1-$$; }; done`, name)
	t.Cleanup(func() {
		await(t, "", func() (string, error) {
			return output("sh", "-ec", `for g in $0; do [ ! -e $g ] || find $g -type d -delete; done`, groups)
		})
	})
	return groups
}

// try types a script as the machine's user, in the home directory.
func (m *machine) try(script string) (string, error) {
	return output("nsenter", "--target", m.pid, "--all", "--setuid=1000", "--setgid=1000", "env", "-i", "-C", "/home/user",
		"HOME=/home/user", "PATH=/usr/local/bin:/usr/bin", "LANG=C.UTF-8", "bash", "-eo", "pipefail", "-c", script)
}

func (m *machine) run(script string) string {
	m.t.Helper()
	return m.expect("", script)
}

// expect runs a script whose output has to match the pattern.
func (m *machine) expect(pattern, script string) string {
	m.t.Helper()
	out, err := m.try(script)
	if err != nil || !regexp.MustCompile(pattern).MatchString(out) {
		m.t.Fatalf("%s$ %s\n%s\nerror: %v; wanted %q", m.name, script, out, err, pattern)
	}
	return out
}

func (m *machine) await(pattern, script string) {
	m.t.Helper()
	await(m.t, pattern, func() (string, error) { return m.try(script) })
}

// give copies what a pattern names in the checkout to the user's home.
func (m *machine) give(pattern, as string) {
	m.t.Helper()
	host(m.t, `install -o 1000 $1 "$2/home/user/$3"`, pattern, m.root, as)
}

// importBusybox stands in for the registry that examples/hello.yaml has its image from.
func (m *machine) importBusybox() {
	m.t.Helper()
	m.give("/bin/busybox", "")
	m.run(`mkdir -p image/{bin,tmp}; mv busybox image/bin; for p in sh httpd sleep; do ln -s busybox image/bin/$p; done
		tar -C image -c . | sudo podman import --quiet --change ENV=PATH=/bin - busybox:1.37`)
}
