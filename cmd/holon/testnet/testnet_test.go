package testnet

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"holon/cmd/holon/client"
	"holon/cmd/holon/local"
)

func TestParsePartition(t *testing.T) {
	names := []string{"n1", "n2", "n3", "n4", "n5"}
	for spec, want := range map[string]string{
		"n1,n2|n3,n4,n5": "[[n1 n2] [n3 n4 n5]]",
		" n1 , n2 | n3":  "[[n1 n2] [n3] [n4 n5]]",
		"n1":             "[[n1] [n2 n3 n4 n5]]",
		"n1|":            "[[n1] [n2 n3 n4 n5]]",
		"":               "error",
		"|":              "error",
		"n1,n2,n3,n4,n5": "error",
		"n1|n1":          "error",
		"n1|n9":          "error",
	} {
		got := "error"
		if groups, err := parsePartition(spec, names); err == nil {
			got = fmt.Sprint(groups)
		}
		if got != want {
			t.Errorf("%q: %s, want %s", spec, got, want)
		}
	}
}

func TestPartitionBlocksBothWays(t *testing.T) {
	s := state{Partition: [][]string{{"n1", "n2"}, {"n3"}, {"n4"}}}
	for name, want := range map[string]string{"n1": "[n3 n4]", "n3": "[n1 n2 n4]", "n4": "[n1 n2 n3]"} {
		if got := fmt.Sprint(s.blockedFor(name)); got != want {
			t.Errorf("%s must not see %s, want %s", name, got, want)
		}
	}
	healed := state{}
	if got := healed.blockedFor("n1"); got == nil || len(got) != 0 {
		t.Errorf("healing must send an empty list, not %v", got)
	}
}

// A testnet that failed before it had a cluster is taken down, too, on a Podman where others
// have nodes of the same names.
func TestAShortLivedTestnetTouchesNoOthersPods(t *testing.T) {
	for _, cluster := range []string{"", "c1"} {
		n := &testnet{state: state{Cluster: cluster}}
		filter := n.ownFilter(&node{Name: "n1"})
		for _, part := range filter {
			if strings.HasSuffix(part, "=") { // of Podman: whatever the value
				t.Errorf("cluster %q: %v matches the pods of every cluster", cluster, filter)
			}
		}
		if len(filter) != 4 {
			t.Errorf("cluster %q: %v does not name node and cluster", cluster, filter)
		}
	}
}

// home gives the test a user of its own.
func home(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("HOME", dir)
	t.Setenv("XDG_STATE_HOME", filepath.Join(dir, "state"))
	return dir
}

func TestTestnetsTakeDifferentAddresses(t *testing.T) {
	dir := home(t)
	const together = 4
	octets := make(chan int, together)
	var wait sync.WaitGroup
	for i := range together {
		wait.Go(func() {
			c := &commands{App: &client.App{Err: os.Stderr}, dir: filepath.Join(dir, fmt.Sprintf("net%d", i))}
			n, unlock, err := c.create(t.Context(), upOptions{nodes: 2})
			if err != nil {
				t.Error(err)
				return
			}
			unlock()
			octets <- n.state.Octet
		})
	}
	wait.Wait()
	close(octets)
	seen := map[int]bool{}
	for o := range octets {
		if seen[o] {
			t.Errorf("127.%d.0.0/16 was given twice", o)
		}
		seen[o] = true
	}
	r, err := readRegistry()
	if err != nil || len(r.Testnets) != together || r.Last == "" {
		t.Errorf("registry %+v, %v", r, err)
	}
	// A testnet that is gone does not keep its addresses.
	if err := os.RemoveAll(r.Last); err != nil {
		t.Fatal(err)
	}
	if r, err = readRegistry(); err != nil || len(r.Testnets) != together-1 || r.Last == "" {
		t.Errorf("registry %+v, %v", r, err)
	}
}

func TestAnAddressInUseIsPassedOver(t *testing.T) {
	home(t)
	var r registry
	free := func() int {
		octet, reserved, err := r.freeOctet(1)
		if err != nil {
			t.Fatal(err)
		}
		reserved.Close()
		return octet
	}
	first := free()
	l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", nodeIP(first, 1), apiPort))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if next := free(); next == first {
		t.Errorf("octet %d was chosen again, though somebody listens there", next)
	}
	// Another user's `up` that has chosen, and does not listen yet.
	octet, reserved, err := r.freeOctet(1)
	if err != nil {
		t.Fatal(err)
	}
	defer reserved.Close()
	if next := free(); next == octet {
		t.Errorf("octet %d was chosen again, though somebody has reserved it", next)
	}
}

func TestUpRefusesADirectoryInUse(t *testing.T) {
	dir := home(t)
	full := filepath.Join(dir, "full")
	if err := os.MkdirAll(filepath.Join(full, "photos"), 0o700); err != nil {
		t.Fatal(err)
	}
	long := filepath.Join(dir, strings.Repeat("x", 120))
	for path, want := range map[string]string{full: "is not empty (photos)", long: "too long"} {
		c := &commands{App: &client.App{Err: os.Stderr}, dir: path}
		if _, _, err := c.create(t.Context(), upOptions{nodes: 1}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", path, err)
		}
	}
	again := &commands{App: &client.App{Err: os.Stderr}, dir: filepath.Join(dir, "net")}
	_, unlock, err := again.create(t.Context(), upOptions{nodes: 1})
	if err != nil {
		t.Fatal(err)
	}
	unlock()
	if _, _, err := again.create(t.Context(), upOptions{nodes: 1}); err == nil || !strings.Contains(err.Error(), "holon testnet down --dir") {
		t.Errorf("a second testnet in one directory: %v", err)
	}
}

func TestTwoVerbsDoNotRace(t *testing.T) {
	dir := home(t)
	c := &commands{App: &client.App{Err: os.Stderr}, dir: filepath.Join(dir, "net")}
	_, unlock, err := c.create(t.Context(), upOptions{nodes: 1})
	if err != nil {
		t.Fatal(err)
	}
	unlock()
	const verbs = 8
	var wait sync.WaitGroup
	for range verbs {
		wait.Go(func() {
			err := c.change(t.Context(), func(n *testnet) error {
				n.state.Nodes[0].Process.PID++
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	wait.Wait()
	n, err := c.open()
	if err != nil || n.state.Nodes[0].Process.PID != verbs {
		t.Errorf("%d of %d changes survived (%v)", n.state.Nodes[0].Process.PID, verbs, err)
	}
}

func TestDownOfADeadTestnetLeavesNothing(t *testing.T) {
	dir := home(t)
	kept := filepath.Join(dir, "kept")
	if err := os.Mkdir(kept, 0o700); err != nil {
		t.Fatal(err)
	}
	for path, wantDir := range map[string]bool{filepath.Join(dir, "made"): false, kept: true} {
		c := &commands{App: &client.App{Out: os.Stderr, Err: os.Stderr}, dir: path}
		n, unlock, err := c.create(t.Context(), upOptions{nodes: 2})
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sleep", "1000")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Process.Kill() })
		p, err := local.FindProcess(cmd.Process.Pid)
		if err != nil {
			t.Fatal(err)
		}
		n.state.Runtime = "process"
		n.state.Nodes[0].Process = p
		if err := os.MkdirAll(n.nodeDir(n.state.Nodes[0]), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := n.save(); err != nil {
			t.Fatal(err)
		}
		unlock()
		if err := c.change(t.Context(), func(n *testnet) error { return n.tearDown(context.Background(), false) }); err != nil {
			t.Fatal(err)
		}
		if p.Alive() {
			t.Error("the daemon lives")
		}
		_ = cmd.Wait()
		left, err := os.ReadDir(path)
		if len(left) > 0 || (err == nil) != wantDir {
			t.Errorf("%s: %v, %v", path, left, err)
		}
	}
}
