//go:build remote

package podman

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/runtime"
	"holon/testnet/testenv"
)

// output runs a pod's attempt 0 to its end and returns the words of its log.
func output(t *testing.T, r *Runtime, spec runtime.Spec) string {
	t.Helper()
	ensure(t, r, spec)
	return outputOf(t, r, spec.ID, 0)
}

func outputOf(t *testing.T, r *Runtime, id runtime.RunID, attempt int) string {
	t.Helper()
	awaitState(t, r, id, attempt, runtime.Exited)
	return strings.Join(strings.Fields(logOf(t, r, id, runtime.LogOptions{Tail: -1})), " ")
}

func TestKernelParametersAndLimits(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r := newRuntime(t, "sysctls", "n1")
	spec := pod(t, r, "sysctls", `httpd -p 80 && echo listens; cd /proc/sys; cat net/ipv4/ping_group_range net/core/somaxconn kernel/msgmax
		ulimit -Sc; ulimit -Hc; stat -c %a /memory`)
	spec.Sysctls = map[string]string{"net.core.somaxconn": "777", "kernel.msgmax": "4444"}
	spec.Volumes = []runtime.Volume{{Name: "memory", Memory: true}}
	c := &spec.Containers[0]
	c.Security.User, c.Mounts = ptr(int64(1234)), []runtime.Mount{{Volume: "memory", Path: "/memory"}}
	c.Ulimits = map[string]runtime.Ulimit{"core": {Soft: 0, Hard: 0}}
	if got, want := output(t, r, spec), "listens 0 2147483647 777 4444 0 0 1777"; got != want {
		t.Errorf("it says %q, want %q", got, want)
	}

	spec = pod(t, r, "sysctlshost", "ulimit -Sn; ulimit -Hn")
	spec.HostNetwork, spec.HostIP = true, "127.0.0.1"
	spec.Containers[0].Ulimits = map[string]runtime.Ulimit{"nofile": {Soft: 500, Hard: 600}}
	if got := output(t, r, spec); got != "500 600" {
		t.Errorf("in the host's network it says %q", got)
	}

	spec = pod(t, r, "sysctlsbad", "true")
	spec.Sysctls = map[string]string{"net.ipv4.tcp_syncookies": "many"}
	wantKind(t, r.EnsurePod(t.Context(), spec), runtime.BadConfig, "tcp_syncookies")
}

func TestLastGroup(t *testing.T) {
	for gidMap, want := range map[string]int64{"  0  0 4294967295\n": 1<<31 - 1, "0 100000 65536\n": 65535, "1 100000 65536\n0 1000 1\n": 0, "": 0} {
		if got := lastGroup(gidMap); got != want {
			t.Errorf("%q: %d, want %d", gidMap, got, want)
		}
	}
}

func TestHasController(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "pids"), 0o700); err != nil || !hasController(root, "pids") || hasController(root, "cpu") {
		t.Errorf("cgroups v1 with pids only are misread (%v)", err)
	}
	for list, want := range map[string]bool{"": false, "cpuset memory\n": false, "cpuset cpu\n": true} {
		if err := os.WriteFile(filepath.Join(root, "cgroup.controllers"), []byte(list), 0o600); err != nil || hasController(root, "cpu") != want {
			t.Errorf("%q has cpu: %t (%v)", list, !want, err)
		}
	}
}

func TestCapabilitiesAsDockers(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	for _, c := range []struct {
		add, drop string
		asDocker  bool
		want      string
	}{
		{"", "", false, " / "},
		{"", "", true, "AUDIT_WRITE MKNOD NET_RAW SYS_CHROOT / "},
		{"mknod", "NET_RAW", true, "MKNOD AUDIT_WRITE SYS_CHROOT / NET_RAW"},
		{"KILL", "ALL", true, "KILL / ALL"},
		{"KILL", "CAP_KILL CHOWN", false, "KILL / CHOWN"},
	} {
		add, drop := addAndDrop(&runtime.Security{Add: strings.Fields(c.add), Drop: strings.Fields(c.drop)}, c.asDocker)
		if got := strings.ReplaceAll(strings.Join(add, " ")+" / "+strings.Join(drop, " "), "CAP_", ""); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
	r := newRuntime(t, "capabilities", "n1")
	spec := pod(t, r, "asdocker", "grep CapEff /proc/self/status; cat /sys/fs/cgroup/pids.max /sys/fs/cgroup/pids/pids.max 2>/dev/null")
	spec.DockerDefaults, spec.Containers[0].Security.User = true, ptr(int64(1234))
	if got, want := output(t, r, spec), "CapEff: 0000000000000000 max"; got != want {
		t.Errorf("a user that is not root says %q, want %q", got, want)
	}
}

func TestRequestsWeighBetweenPods(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r := newRuntime(t, "weights", "n1")
	for id, c := range map[string]struct{ request, v1, v2 int64 }{"weightnone": {0, 2, 1}, "weighttwo": {2000, 2048, 79}} {
		spec := pod(t, r, id, forever)
		spec.Requests.CPU = c.request
		ensure(t, r, spec)
		group := podman(t, "pod", "inspect", "--format", "{{.CgroupPath}}", podName(spec.ID))
		shares, _ := groupNumber(filepath.Join(cgroupRoot, "cpu", group), "cpu.shares", "")
		weight, _ := groupNumber(filepath.Join(cgroupRoot, group), "cpu.weight", "")
		if shares != c.v1 && (weight < c.v2 || weight > 3*c.v2) { // newer Podmans convert along a curve
			t.Errorf("a pod that requests %dm has %d shares, or the weight %d", c.request, shares, weight)
		}
	}
}

func TestOutOfMemoryIsReported(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r := newRuntime(t, "oom", "n1")
	spec := pod(t, r, "oom", "exec dd if=/dev/zero of=/dev/null bs=200M")
	spec.Containers[0].MemLimit = 32 << 20
	ensure(t, r, spec)
	first := awaitState(t, r, spec.ID, 0, runtime.Exited)
	if !first.OOMKilled || first.ExitCode != 137 {
		t.Errorf("it ended as %+v", first)
	}
	if _, err := os.Lstat(filepath.Join(testService.Dir, "oom")); err == nil {
		t.Error("conmon's file is still in the service's working directory")
	}
	spec.Containers[0].Args = []string{"exit 137"}
	if err := r.StartContainer(t.Context(), spec, "main", 1); err != nil {
		t.Fatal(err)
	}
	if c := awaitState(t, newRuntime(t, "oom", "n1"), spec.ID, 1, runtime.Exited); c.OOMKilled || c.Last != first.Ended() {
		t.Errorf("after another end, a new daemon sees %+v", c)
	}
}

func TestOOMRecords(t *testing.T) {
	const record = "6,912,55,-;oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=libpod-aaa.scope,mems_allowed=0," +
		"oom_memcg=/machine.slice/libpod-bbb.scope,task_memcg=/machine.slice/libpod-ccc.scope/container,task=ddd,pid=7,uid=0\n"
	for _, id := range []string{"aaa", "bbb", "ccc", "ddd"} {
		if got := tellsOfOOMKill([]byte(record), id); got != (id == "ccc") {
			t.Errorf("%s is the victim: %t", id, got)
		}
	}
}

func TestOnlyConmonsOOMFileIsRemoved(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		text  string
		since time.Duration
		stays bool
	}{{"notes", -time.Hour, true}, {"", time.Hour, true}, {"", -time.Hour, false}} {
		if err := os.WriteFile("oom", []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		removeOOMFile(os.Getpid(), time.Now().Add(c.since))
		if _, err := os.Lstat("oom"); (err == nil) != c.stays {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestImageVolumesLastAsLongAsThePod(t *testing.T) {
	const image = "localhost/holon-volumes:1"
	podman(t, "create", "--name", "holon-volumes", testImage, "/bin/true")
	podman(t, "commit", "--change", "VOLUME /data", "--change", "VOLUME /mounted", "holon-volumes", image)
	podman(t, "rm", "-f", "holon-volumes")
	t.Cleanup(func() { podman(t, "rmi", "-f", image) })
	before := strings.Fields(podman(t, "volume", "ls", "--quiet"))

	r := newRuntime(t, "imagevolumes", "n1")
	spec := pod(t, r, "imagevolumes", "printf x >> /data/f; cat /data/f")
	spec.Volumes = []runtime.Volume{{Name: "v"}}
	spec.Containers[0].Image, spec.Containers[0].Mounts = image, []runtime.Mount{{Volume: "v", Path: "/mounted"}}
	output(t, r, spec)
	for attempt := 1; attempt <= 3; attempt++ { // by then the container that the volume was made for is gone
		if attempt == 2 { // as a reboot does
			podman(t, "pod", "stop", "--time", "0", podName(spec.ID))
		}
		if err := r.StartContainer(t.Context(), spec, "main", attempt); err != nil {
			t.Fatal(err)
		}
		if got := outputOf(t, r, spec.ID, attempt); got != strings.Repeat("x", attempt+1) {
			t.Errorf("attempt %d finds %q", attempt, got)
		}
	}
	if err := r.StopPod(t.Context(), spec.ID, 0); err != nil {
		t.Fatal(err)
	}
	if after := strings.Fields(podman(t, "volume", "ls", "--quiet")); !slices.Equal(after, before) {
		t.Errorf("volumes before the pod: %q, and after it: %q", before, after)
	}
}
