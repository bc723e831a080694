package testnet

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/cmd/holon/client"
	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "testnet" { // the holder is this program again
		c := NewCommand(&client.App{})
		c.SetArgs(os.Args[2:])
		if c.Execute() != nil {
			os.Exit(1)
		}
		return
	}
	testenv.Isolate()
	os.Exit(m.Run())
}

// offTestnet is a testnet whose nodes are all off, of a user who has no other.
func offTestnet(t *testing.T) *testnet {
	t.Helper()
	c := &commands{App: &client.App{Out: io.Discard, Err: io.Discard}, dir: filepath.Join(home(t), "net")}
	n, unlock, err := c.create(t.Context(), upOptions{nodes: 2})
	if err != nil {
		t.Fatal(err)
	}
	unlock()
	holder, err := n.holder()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = holder.Kill(context.Background()) })
	return n
}

// isFree is nil if the `up` of a released version could reserve the octet.
func isFree(octet int) error {
	l, err := net.Listen("unix", fmt.Sprintf("@holon-testnet-%d", octet))
	if err != nil {
		return err
	}
	return l.Close()
}

// reboot ends the holder, as a reboot does. A testnet of a released version never had one.
func reboot(t *testing.T, n *testnet) {
	t.Helper()
	if err := n.releaseAddresses(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestATestnetHoldsItsAddressesUntilDown(t *testing.T) {
	for _, keep := range []bool{false, true} {
		n := offTestnet(t)
		if other := offTestnet(t); other.state.Octet == n.state.Octet {
			t.Fatalf("another user's testnet took 127.%d.0.0/16 while all nodes were off", n.state.Octet)
		}
		if isFree(n.state.Octet) == nil {
			t.Error("a released version would take the addresses")
		}
		if err := n.tearDown(t.Context(), keep); err != nil {
			t.Fatal(err)
		}
		if err := isFree(n.state.Octet); err != nil {
			t.Errorf("after down with keep=%v: %v", keep, err)
		}
	}
}

func TestADeletedTestnetLetsGoOfItsAddresses(t *testing.T) {
	n := offTestnet(t)
	if isFree(n.state.Octet) == nil {
		t.Fatal("the addresses were never held")
	}
	if err := os.RemoveAll(n.dir); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the addresses are free", func() error { return isFree(n.state.Octet) })
}

func TestStartHoldsTheAddressesAgain(t *testing.T) {
	n := offTestnet(t)
	reboot(t, n)
	if n.displaced() {
		t.Error("displaced, though nobody has taken the addresses")
	}
	for range 2 { // the second finds the holder of the first
		if err := n.start(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
	}
	defer reboot(t, n)
	if isFree(n.state.Octet) == nil || n.displaced() {
		t.Error("start did not take the addresses back")
	}
}

func TestStartRefusesAddressesThatAnotherHasTaken(t *testing.T) {
	for name, take := range map[string]func(octet int) (io.Closer, error){
		"by its holder": func(octet int) (io.Closer, error) { return reserve(octet, 0) },
		"by a node of a released version": func(octet int) (io.Closer, error) {
			return net.Listen("tcp", fmt.Sprintf("%s:%d", nodeIP(octet, 2), apiPort))
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := offTestnet(t)
			reboot(t, n)
			other, err := take(n.state.Octet)
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			if err := n.start(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "has taken the addresses") {
				t.Errorf("start: %v", err)
			}
			if !n.displaced() {
				t.Error("down would remove the other testnet's rules")
			}
			if err := n.tearDown(t.Context(), false); err != nil {
				t.Errorf("down: %v", err)
			}
		})
	}
}
