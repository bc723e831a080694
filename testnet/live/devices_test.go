package live

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

const hubProject = `
name: home
services:
  hub:
    image: localhost/holon-tools:live
    user: "1000"
    stop_grace_period: 1s
    devices: ["/dev/serial/by-id/usb-Zigbee-if00:/dev/zigbee"]
    volumes: ["media:/media"]
    command: [sh, -c, "true <> /dev/zigbee && echo stick $$(stat -c %%T /dev/zigbee) $$(cat /media/note); exec sleep 1000"]
volumes:
  media: {driver_opts: {type: nfs, o: "addr=127.0.0.1,port=%d", device: ":/media"}}
`

const meterPod = `
apiVersion: v1
kind: Pod
metadata: {name: meter}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "localhost/holon-tools:live", command: [sleep, "1000"], resources: {limits: {squat.ai/serial: 1}}}]
`

// TestDevicesAndNFS runs a Compose service that is not root with a stick and a share, on real Podman. The stick is a device file
// with the number of /dev/null or /dev/zero. Few machines that run tests have an NFS client, so a script named mount binds
// a directory in its place, and a FUSE mount that nobody answers plays the server that has gone.
func TestDevicesAndNFS(t *testing.T) {
	t.Parallel()
	maker, url := podmanURL(t)
	maker.loadTools("sh", "sleep", "cat", "stat")
	base := t.TempDir()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	at := func(path string) string { return filepath.Join(base, path) }
	plug := func(name string, minor uint32) {
		must(os.RemoveAll(at("dev")), os.MkdirAll(at("dev/serial/by-id"), 0o755), unix.Mknod(at("dev/"+name), unix.S_IFCHR, int(unix.Mkdev(1, minor))),
			os.Chown(at("dev/"+name), 0, 4242), os.Chmod(at("dev/"+name), 0o660), os.Symlink("../../"+name, at("dev/serial/by-id/usb-Zigbee-if00")))
	}
	server, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer server.Close()
	mount, err := exec.LookPath("mount")
	script := fmt.Sprintf("#!/bin/sh\n[ \"$2 $5\" = 'nfs 127.0.0.1:/media' ] && exec %s --bind %s \"$6\"\n", mount, at("export"))
	must(err, os.Mkdir(at("bin"), 0o755), os.WriteFile(at("bin/mount"), []byte(script), 0o755), os.Mkdir(at("export"), 0o755),
		os.WriteFile(at("export/note"), []byte("shared"), 0o644),
		os.WriteFile(at("compose.yaml"), fmt.Appendf(nil, hubProject, server.Addr().(*net.TCPAddr).Port), 0o644))
	points := func() []string {
		found, _ := filepath.Glob(at("n/nfs-mounts/*/media"))
		return found
	}
	t.Cleanup(func() {
		for _, point := range points() {
			for unix.Unmount(point, unix.MNT_DETACH) == nil { //nolint:revive // there may be two
			}
		}
	})
	plug("ttyUSB0", 3)
	d := startDaemon(t, at("n"), loneAddress(), []string{"env", "PATH=" + at("bin") + ":" + os.Getenv("PATH")},
		"--runtime", "podman", "--podman-url", url, "--service-path", "none", "--pod-range", "none", "--testnet-devices", base).awaitUp()
	shows := func(what string, args []string, words ...string) {
		t.Helper()
		testenv.Eventually(t, what, func() error { return says(d.ask(args...), words...) })
	}
	node, logs := []string{"describe", "node", "n"}, []string{"compose", "-f", at("compose.yaml"), "logs"}
	shows("the node offers the stick", node, "serial.holon.dev/Zigbee-if00:", "1")
	d.must("compose", "-f", at("compose.yaml"), "up", "-d")
	shows("the service opens it", logs, "stick 3 shared")
	shows("the node counts it", node, "/dev/serial/by-id/usb-Zigbee-if00 ", "1")

	if r := d.apply(meterPod); r.code != 0 {
		t.Fatal(r)
	}
	shows("a second pod waits", []string{"why", "pod/meter"}, "Insufficient squat.ai/serial")
	d.must("delete", "pod", "meter")
	plug("ttyUSB1", 5)
	shows("the service has the stick under its new number", logs, "stick 5 shared")

	fuse, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	must(err)
	defer unix.Close(fuse) // ends what hangs
	point := points()[0]
	must(unix.Mount("silent", point, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", fuse)))
	must(exec.Command("podman", "--url", url, "kill", "holon-"+filepath.Base(filepath.Dir(point))+"-hub-0").Run())
	shows("the restart waits for the server", []string{"events", "-n", "home"}, "FailedMount", "the NFS server does not answer")
	if r := command(t, "", "down", "--data-dir", at("n")); r.code != 0 {
		t.Fatal(r)
	}
	d.awaitExit()
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	if note, err := os.ReadFile(at("export/note")); string(note) != "shared" || strings.Contains(string(mounts), at("n/nfs-mounts")) {
		t.Errorf("the share has %q (%v), or is still mounted", note, err)
	}
}
