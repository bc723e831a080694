//go:build machines

package machines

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
	// An emulated processor on a busy host needs minutes for a boot or a pod.
	patience = 15 * time.Minute
	kvmTrial = 15 * time.Second

	image = "bin/_machine/"
)

// TestMain runs the test at the top of the checkout, in a network of its own: a bridge that leads nowhere.
func TestMain(m *testing.M) {
	testenv.Isolate(testenv.Script(`
		ip link add lan address 02:00:00:00:00:fe type bridge mcast_snooping 0; ip address add 10.77.0.254/24 dev lan; ip link set lan up
		for n in 1 2; do ip tuntap add m$n mode tap; ip link set m$n master lan up; done`),
		func() error { return os.Chdir("../..") })
	os.Exit(m.Run())
}

// accelerator tries KVM with a real kernel: inside another virtual machine, the device may open and still run nothing.
func accelerator(t *testing.T) []string {
	kvm := []string{"-accel", "kvm", "-cpu", "host"}
	ctx, cancel := context.WithTimeout(t.Context(), kvmTrial)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "qemu-system-x86_64", append(kvm, "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
		"-kernel", image+"vmlinuz", "-append", "console=ttyS0 panic=-1")...).Output()
	if strings.Contains(string(out), "Unable to mount root") {
		return kvm
	}
	t.Log("KVM does not work here, so the processors are emulated")
	return []string{"-accel", "tcg", "-cpu", "Westmere"} // later ones have vector instructions that are slow to emulate
}

// shell runs scripts somewhere: its words are a command that takes a script as its last argument.
type shell []string

func (s shell) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, s[0], append(s[1:len(s):len(s)], "set -eo pipefail; "+script)...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// run ends the test if a script fails.
func (s shell) run(t *testing.T, script string) string {
	t.Helper()
	out, err := s.try(script)
	if err != nil {
		t.Fatalf("$ %s\n%s\n%v", script, out, err)
	}
	return out
}

// expect lets the test go on if a script fails or its output does not match: a run takes too long to learn only one thing.
func (s shell) expect(t *testing.T, pattern, script string) {
	t.Helper()
	if out, err := s.try(script); err != nil || !regexp.MustCompile(pattern).MatchString(out) {
		t.Errorf("$ %s\n%s\nerror: %v; wanted %q", script, out, err, pattern)
	}
}

// await repeats a script until it succeeds with output that matches.
func (s shell) await(t *testing.T, pattern, script string) {
	t.Helper()
	testenv.Within(t, patience, fmt.Sprintf("%q from %s", pattern, script), func() error {
		out, err := s.try(script)
		return testenv.Unless(err == nil && regexp.MustCompile(pattern).MatchString(out), err, out)
	})
}

// machine is a virtual machine, and root's shell on it.
type machine struct {
	shell
	name, address string
	console       string // the file with its screen
}

// boot starts the machine with this number from the image of image.sh, which stays as it is.
func boot(t *testing.T, number int, accelerator []string) *machine {
	dir := t.TempDir()
	m := &machine{name: fmt.Sprint("m", number), address: fmt.Sprint("10.77.0.", number), console: filepath.Join(dir, "console")}
	m.shell = shell{"ssh", "-F", "none", "-i", image + "key", "-l", "root"}
	for _, option := range []string{
		"BatchMode=yes", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "LogLevel=error", "ConnectTimeout=60", "ServerAliveInterval=30",
		"ControlMaster=auto", "ControlPersist=60", "ControlPath=" + filepath.Join(dir, "ssh"), // a new login is slow
	} {
		m.shell = append(m.shell, "-o", option)
	}
	m.shell = append(m.shell, m.address)

	qemu := exec.Command("qemu-system-x86_64", append(accelerator, "-m", "1536", "-nodefaults", "-display", "none", "-serial", "file:"+m.console,
		"-kernel", image+"vmlinuz", "-initrd", image+"initrd", "-append", "root=/dev/vda ro console=ttyS0 mitigations=off systemd.hostname="+m.name,
		"-drive", "file="+image+"disk,format=raw,if=virtio,snapshot=on", "-device", "virtio-rng-pci",
		"-netdev", "tap,id=lan,script=no,downscript=no,ifname="+m.name,
		"-device", fmt.Sprint("virtio-net-pci,netdev=lan,romfile=,mac=52:54:00:00:00:0", number))...)
	qemu.Stderr = os.Stderr
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := qemu.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			journal, _ := m.try("journalctl --no-pager -n 100 -u holon -u podman")
			screen, _ := shell{"bash", "-c"}.try("tail " + m.console)
			t.Logf("%s:\n%s\n%s", m.name, screen, journal)
		}
		qemu.Process.Kill()
		qemu.Wait()
	})
	return m
}

// boots counts how often the machine's kernel has started.
func (m *machine) boots() int {
	screen, _ := os.ReadFile(m.console)
	return strings.Count(string(screen), "] Linux version ")
}

// give copies the file that a pattern names in the checkout to root's home.
func (m *machine) give(t *testing.T, pattern, as string) {
	t.Helper()
	shell{"bash", "-c"}.run(t, fmt.Sprintf("cat %s | %s 'cat >%s'", pattern, strings.Join(m.shell, " "), as))
}
