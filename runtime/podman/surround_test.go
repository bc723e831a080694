//go:build remote

package podman

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"holon/runtime"
	"holon/testnet/testenv"
)

// TestPodSurroundings: the resolver, and processes that are shared.
func TestPodSurroundings(t *testing.T) {
	r := newRuntime(t, "surround", "n1")
	spec := pod(t, r, "surround", "cat /etc/resolv.conf /proc/1/cmdline; exit 0")
	spec.DNS = &runtime.DNS{Servers: []string{"192.0.2.53"}, Searches: []string{"a.example"}, Options: []string{"ndots:3"}}
	spec.ShareIDs = true
	ensure(t, r, spec)
	awaitState(t, r, spec.ID, 0, runtime.Exited)
	got := logOf(t, r, spec.ID, runtime.LogOptions{Tail: -1})
	for _, want := range []string{"nameserver 192.0.2.53", "search a.example", "ndots:3", "catatonit"} {
		if !strings.Contains(got, want) {
			t.Errorf("nothing of %s in %q", want, got)
		}
	}
	if strings.Count(got, "nameserver") != 1 {
		t.Errorf("other servers, too: %q", got)
	}
}

// TestHostsOfAPod: they are the pod's own, the same for all of its containers, and none of
// the node's; a container may bring others. The next attempt has them again.
func TestHostsOfAPod(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r := newRuntime(t, "hosts", "n1")
	spec := pod(t, r, "hosts", "cat /etc/hosts; hostname; echo lost > /etc/hosts; exit 0")
	spec.Hosts = []runtime.Host{{IP: "192.0.2.9", Names: []string{"one.example", "two.example"}}}
	spec.Volumes = []runtime.Volume{{Name: "own", Files: []runtime.File{{Path: "hosts", Data: []byte("own\n")}}}}
	other := spec.Containers[0]
	other.Name, other.Args = "other", []string{"cat /etc/hosts; exit 0"}
	other.Mounts = []runtime.Mount{{Volume: "own", SubPath: "hosts", Path: "/etc/hosts"}}
	spec.Containers = append(spec.Containers, other)
	ensure(t, r, spec)
	s, _ := status(t, r, spec.ID)
	for attempt := range 2 {
		awaitState(t, r, spec.ID, attempt, runtime.Exited)
		want := spec.HostsFile(s.IP) + spec.Hostname + "\n"
		if got := logOf(t, r, spec.ID, runtime.LogOptions{Tail: -1}); s.IP == "" || got != want {
			t.Errorf("attempt %d sees %q, want %q", attempt, got, want)
		}
		if err := r.StartContainer(t.Context(), spec, "main", attempt+1); err != nil {
			t.Fatal(err)
		}
	}
	var log strings.Builder
	if err := r.Logs(t.Context(), spec.ID, "other", runtime.LogOptions{Tail: -1}, &log); err != nil || log.String() != "own\n" {
		t.Errorf("who brings a hosts file sees %q (%v)", log.String(), err)
	}
}

// TestLabelsAreForHolonsOwn: Podman gives a label to what is marked so, and to nothing of the host.
func TestLabelsAreForHolonsOwn(t *testing.T) {
	c := Config{Dir: t.TempDir()}
	spec := runtime.Spec{
		ID:         "labels",
		Volumes:    []runtime.Volume{{Name: "own"}, {Name: "host", HostPath: &runtime.HostPath{Path: t.TempDir()}}},
		Containers: []runtime.Container{{Name: "main", Image: testImage, Mounts: []runtime.Mount{{Volume: "own", Path: "/own"}, {Volume: "host", Path: "/host"}}}},
	}
	if err := c.writeVolumes(spec); err != nil {
		t.Fatal(err)
	}
	s, err := c.containerSpec(spec, 0, 0, "", "")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range s.Mounts {
		if marked := slices.Contains(m.Options, relabel); marked != (m.Destination == "/own") {
			t.Errorf("%s is mounted with %v", m.Destination, m.Options)
		}
	}
}

// TestDialWhereverItListens: on the address of the pod, or of its host if it has the host's network, or on localhost alone.
func TestDialWhereverItListens(t *testing.T) {
	r := newRuntime(t, "dialhost", "n1")
	own := "$POD_IP"
	if os.Geteuid() != 0 {
		own = "10.0.2.100" // what slirp4netns gives every pod, and Podman does not tell
	}
	for i, address := range []string{"127.0.0.9", "127.0.0.1", own, "127.0.0.1"} {
		const port = 47803
		spec := pod(t, r, fmt.Sprint("dialhost", i), fmt.Sprintf("exec httpd -f -p %s:%d", address, port))
		spec.HostNetwork, spec.HostIP = i < 2, "127.0.0.9"
		spec.Containers[0].Ports = []runtime.Port{{ContainerPort: port}}
		spec.Containers[0].Env = []runtime.Env{{Name: "POD_IP", PodIP: true}}
		ensure(t, r, spec)
		await(t, r, "what listens on "+address+" is reached", func() bool {
			conn, err := r.Dial(t.Context(), spec.ID, port)
			if err != nil {
				return false
			}
			defer conn.Close()
			return true
		})
		if err := r.StopPod(t.Context(), spec.ID, 0); err != nil {
			t.Fatal(err)
		}
	}
}
