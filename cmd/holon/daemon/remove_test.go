package daemon

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func stoppedNode(t *testing.T, dirs ...string) *LocalNode {
	t.Helper()
	n := &LocalNode{Dir: dataDirWith(t, dirs...)}
	n.podmanURL = "unix://" + n.path("no.sock")
	id, err := NewIdentity("n1", true)
	must(t, err)
	must(t, id.Save(n.Dir))
	return n
}

func TestOnlyTheFilesOfANodeAreDeleted(t *testing.T) {
	if (&LocalNode{Dir: dataDirWith(t, "images", "state", "snapshots")}).HasData() {
		t.Error("a user's directory is taken for a node's")
	}
	n := stoppedNode(t, processVolume, "photos", ".mark-123", ".mark-down")
	foreign, err := n.Delete()
	if err != nil || !slices.Equal(foreign, []string{".mark-down", "photos"}) || !exists(n.path("photos/f")) {
		t.Errorf("it has kept %q: %v", foreign, err)
	}
	if n.HasData() || exists(n.path("process")) || exists(n.path(".mark-123")) {
		t.Error("files of the node are left")
	}
}

func TestPodsAreNotTakenForStoppedWhilePodmanIsAway(t *testing.T) {
	n := stoppedNode(t, podmanPod)
	if err := n.Leave(t.Context()); err == nil || !strings.Contains(err.Error(), "start Podman") || !exists(n.path("identity.json")) {
		t.Errorf("with a pod: %v", err)
	}
	n = stoppedNode(t, podmanVolume)
	if err := n.Leave(t.Context()); err != nil || exists(n.path("identity.json")) || !exists(n.path(podmanVolume)) {
		t.Errorf("with a volume only: %v", err)
	}
}

func TestTheFilesOfTheNetworkProcessAreDeleted(t *testing.T) {
	n := stoppedNode(t)
	for _, name := range []string{"access.log", "access.log.1", "network.log", "net.claim", "net.new", "net.sock"} {
		must(t, os.WriteFile(n.path(name), nil, 0o600))
	}
	if foreign, err := n.Delete(); err != nil || exists(n.Dir) {
		t.Errorf("it has kept %q: %v", foreign, err)
	}
}
