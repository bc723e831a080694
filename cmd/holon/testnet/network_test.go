package testnet

import (
	goruntime "runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

func TestRootInAContainerDoesWithoutServices(t *testing.T) {
	testenv.Need(t, testenv.Isolation)
	n := &testnet{state: state{Octet: firstOctet, Nodes: []*node{{Name: "n1", Index: 1}}}}
	withoutServices := func() bool {
		return strings.Contains(strings.Join(n.daemonArgs(n.state.Nodes[0], ""), " "), "--service-path none")
	}
	if withoutServices() {
		t.Error("a root who may change the network gets no Services")
	}
	goruntime.LockOSThread() // never unlocked: the thread has no capabilities from here on, and ends with the test
	var none [2]unix.CapUserData
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		t.Fatal(err)
	}
	if !withoutServices() {
		t.Error("the node would wait for a network that it may not set up, and get no pods")
	}
	if err := n.removeRules(n.state.Nodes[0]); err != nil {
		t.Errorf("down: %v", err)
	}
}
