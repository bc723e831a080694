//go:build remote

package podman

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"holon/runtime"
	"holon/testnet/testenv"
)

// bridged is a runtime, and a network for its pods whose gateway is 198.18.243.1.
func bridged(t *testing.T) (*Runtime, runtime.Network) {
	t.Helper()
	r := newRuntime(t, "bridged", "n1")
	t.Cleanup(func() {
		if err := r.RemoveNetwork(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return r, runtime.Network{Subnet: netip.MustParsePrefix("198.18.243.0/24"), Bridge: fmt.Sprint("hlb", os.Getpid()), MTU: 1280}
}

// borrows reports whether a bridge has the MAC address of one of its ports, which it returns.
func borrows(t *testing.T, name string) (does bool, bridge, port netlink.Link) {
	t.Helper()
	bridge, err := netlink.LinkByName(name)
	if err != nil {
		t.Fatal(err)
	}
	links, _ := netlink.LinkList()
	for _, l := range links {
		if l.Attrs().MasterIndex == bridge.Attrs().Index {
			port, does = l, does || bytes.Equal(l.Attrs().HardwareAddr, bridge.Attrs().HardwareAddr)
		}
	}
	if port == nil {
		t.Fatalf("%s has no ports", name)
	}
	return does, bridge, port
}

func TestTheBridgeHasAnAddressOfItsOwn(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r, network := bridged(t)
	spec := pod(t, r, "mac", "exec sleep 600")
	spec.Network = network
	ensure(t, r, spec)
	does, bridge, port := borrows(t, network.Bridge)
	if does {
		t.Fatal("a new bridge has the address of its first pod")
	}
	gateway := func() string { // as the pod knows it, after a refused connection
		var out strings.Builder
		command := []string{"sh", "-c", "nc 198.18.243.1 9; cat /proc/net/arp"}
		if _, err := r.Exec(t.Context(), spec.ID, "main", runtime.ExecOptions{Command: command, Stdout: &out}); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	// So an earlier version leaves it. The next daemon mends that, and the pod hears of it without asking.
	if err := netlink.LinkSetHardwareAddr(bridge, port.Attrs().HardwareAddr); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/conf/"+network.Bridge+"/arp_notify", []byte("0"), 0); err != nil {
		t.Fatal(err)
	}
	if known := gateway(); !strings.Contains(known, port.Attrs().HardwareAddr.String()) {
		t.Fatalf("the pod does not know the borrowed address: %s", known)
	}
	next := newRuntime(t, "bridged", "n1")
	if _, err := next.Info(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, next, "the bridge has its own address", func() bool {
		does, bridge, _ = borrows(t, network.Bridge)
		return !does
	})
	arp, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/arp", pidOf(t, containerName(spec.ID, "main", 0))))
	if err != nil || !strings.Contains(string(arp), bridge.Attrs().HardwareAddr.String()) {
		t.Errorf("the bridge is %s, and the pod knows %s (%v)", bridge.Attrs().HardwareAddr, arp, err)
	}
}

func TestDockersNameServerAddress(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r, network := bridged(t)
	spec := pod(t, r, "dockerdns", "exec sleep 600")
	spec.Network, spec.DockerDNS, spec.DNS = network, true, &runtime.DNS{Servers: []string{"198.18.243.1"}}
	ensure(t, r, spec)
	s, _ := status(t, r, spec.ID)
	packets, err := net.ListenPacket("udp", "198.18.243.1:53")
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	go func() {
		if _, from, err := packets.ReadFrom(make([]byte, 8)); err == nil {
			_, _ = packets.WriteTo(from.(*net.UDPAddr).IP.To4(), from)
		}
	}()
	streams, err := net.Listen("tcp", "198.18.243.1:53")
	if err != nil {
		t.Fatal(err)
	}
	defer streams.Close()
	go func() {
		if c, err := streams.Accept(); err == nil {
			_, _ = c.Read(make([]byte, 8))
			_, _ = c.Write(c.RemoteAddr().(*net.TCPAddr).IP.To4())
			_ = c.Close()
		}
	}()
	for _, over := range []string{"udp", "tcp"} {
		c, err := dialWithin(t.Context(), pidOf(t, containerName(spec.ID, "main", 0)), over, "127.0.0.11:53")
		if err != nil {
			t.Fatal(err)
		}
		seen := make(net.IP, 4)
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		_, _ = c.Write([]byte("who"))
		if _, err := io.ReadFull(c, seen); err != nil || seen.String() != s.IP {
			t.Errorf("over %s the server sees %s (%v), want %s", over, seen, err, s.IP)
		}
		_ = c.Close()
	}
}

// The network of a rootless pod belongs to another user namespace.
func TestASocketMovesIntoARootlessNetwork(t *testing.T) {
	testenv.Need(t, realPodman)
	inside := exec.Command(busybox, "sleep", "600")
	inside.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET}
	if err := inside.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = inside.Process.Kill(), inside.Wait() }()
	var moved error
	there := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { moved = moveSocket(int(fd), inside.Process.Pid) })
	}}
	l, err := there.Listen(t.Context(), "tcp4", ":4660")
	if err != nil || moved != nil {
		t.Fatal(err, moved)
	}
	defer l.Close()
	if sockets, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", inside.Process.Pid)); !strings.Contains(string(sockets), ":1234 ") {
		t.Errorf("that network has the sockets %s (%v)", sockets, err)
	}
}
