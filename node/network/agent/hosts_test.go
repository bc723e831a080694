package agent

import (
	"context"
	"crypto/ecdh"
	"crypto/ed25519"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	goruntime "runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/testnet/testenv"
)

// The test program is also an agent, for hosts of their own: one process is in one network.
func init() {
	if socket := os.Getenv("HOLON_TEST_AGENT"); socket != "" {
		if err := Run(context.Background(), Config{Socket: socket, Version: os.Args[1], Log: slog.Default()}); err != nil {
			panic(err)
		}
		os.Exit(0)
	}
}

// A netns is a thread in a network of its own. Sockets and processes that it makes stay there.
type netns struct {
	t    *testing.T
	jobs chan func()
	id   int
}

func newNetns(t *testing.T) *netns {
	testenv.Need(t, testenv.Network)
	n := &netns{t: t, jobs: make(chan func())}
	var work func(locked chan struct{})
	work = func(locked chan struct{}) {
		goruntime.LockOSThread()
		close(locked)
		if unix.Gettid() == unix.Getpid() { // the first thread stands for the process, and cannot end
			other := make(chan struct{})
			go work(other)
			<-other
			goruntime.UnlockOSThread()
			return
		}
		for job := range n.jobs {
			job()
		}
	}
	go work(make(chan struct{}))
	t.Cleanup(func() { close(n.jobs) })
	if err := n.do(func() error { n.id = unix.Gettid(); return unix.Unshare(unix.CLONE_NEWNET) }); err != nil {
		t.Fatal(err)
	}
	return n
}

func (n *netns) do(job func() error) error {
	done := make(chan error)
	n.jobs <- func() { done <- job() }
	return <-done
}

func (n *netns) sh(format string, args ...any) string {
	n.t.Helper()
	var out []byte
	cmd := exec.Command("sh", "-ec", fmt.Sprintf(format, args...))
	if err := n.do(func() (err error) { out, err = cmd.CombinedOutput(); return err }); err != nil {
		n.t.Fatalf("%v: %v: %s", cmd.Args, err, out)
	}
	return string(out)
}

// ask returns what is said at an address.
func (n *netns) ask(address string) (string, error) {
	var c net.Conn
	if err := n.do(func() (err error) { c, err = net.DialTimeout("tcp", address, time.Second); return err }); err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(5 * time.Second))
	said, err := io.ReadAll(c)
	return string(said), err
}

// A host has an agent and no daemon, and one pod behind a bridge that masquerades as Podman's does.
type host struct {
	*netns
	pod    *netns // tells each client its address
	podIP  netip.Addr
	peer   network.Peer
	secret network.Keys
	place  network.Place
	client *Client
	agent  *exec.Cmd // the last one
}

func newHosts(t *testing.T, count byte) (all []*host) {
	wire := newNetns(t)
	wire.sh("ip link add br0 up type bridge")
	for i := byte(1); i <= count; i++ {
		services := netip.MustParsePrefix("10.96.0.0/12")
		h := &host{
			netns: newNetns(t), pod: newNetns(t), podIP: netip.AddrFrom4([4]byte{10, 244, i, 2}),
			secret: network.Keys{WireGuard: [32]byte{1: i}, TLS: [32]byte{i}},
			place:  network.Place{Range: services, Local: services, Pods: netip.MustParsePrefix("10.244.0.0/14")},
		}
		key, _ := ecdh.X25519().NewPrivateKey(h.secret.WireGuard[:])
		h.peer = network.Peer{
			Node: fmt.Sprint("n", i), Subnet: netip.PrefixFrom(h.podIP, 24).Masked(), Address: netip.AddrFrom4([4]byte{192, 0, 2, i}),
			Keys: network.Keys{WireGuard: [32]byte(key.PublicKey().Bytes()), TLS: [32]byte(ed25519.NewKeyFromSeed(h.secret.TLS[:])[32:])},
			Port: 6473, Live: true,
		}
		wire.sh("ip link add n%d up master br0 type veth peer name eth0 netns %d", i, h.id)
		h.sh(`ip link set lo up; ip link set eth0 up; ip address add 192.0.2.%[1]d/24 dev eth0; echo 1 >/proc/sys/net/ipv4/ip_forward
			ip link add holon0 up type bridge; ip address add 10.244.%[1]d.1/24 dev holon0
			ip link add pod up master holon0 type veth peer name eth0 netns %[2]d
			iptables -t nat -A POSTROUTING -s %[3]s ! -d %[3]s -j MASQUERADE; iptables -A FORWARD -s %[3]s -j ACCEPT`, i, h.pod.id, h.peer.Subnet)
		h.pod.sh("ip link set eth0 up; ip address add %s/24 dev eth0; ip route add default via 10.244.%d.1", h.podIP, i)
		h.servePod()
		h.connect(filepath.Join(t.TempDir(), "net.sock"), "1")
		all = append(all, h)
	}
	return all
}

func (h *host) servePod() {
	var l net.Listener
	if err := h.pod.do(func() (err error) { l, err = net.Listen("tcp4", ":80"); return err }); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			io.WriteString(c, c.RemoteAddr().(*net.TCPAddr).IP.String())
			c.Close()
		}
	}()
}

// connect plays a daemon of a version that has just started.
func (h *host) connect(socket, version string) { h.connectVia(socket, version) }

// connectVia starts its agents through another program.
func (h *host) connectVia(socket, version string, via ...string) {
	h.client = &Client{Socket: socket, Version: version, Start: func() error {
		line := append(via, fmt.Sprintf("/proc/%d/exe", os.Getpid()), version)
		agent := exec.Command(line[0], line[1:]...)
		agent.Env, agent.Stderr = append(os.Environ(), "HOLON_TEST_AGENT="+socket, "GORACE=halt_on_error=1"), os.Stderr
		h.agent = agent
		h.t.Cleanup(func() { agent.Process.Kill(); agent.Wait() })
		return h.do(agent.Start)
	}}
	h.t.Cleanup(h.client.Close)
}

func (h *host) tell(u network.Update) []network.Problem {
	h.t.Helper()
	u.Place = h.place
	problems, err := h.client.Apply(h.t.Context(), u)
	if err != nil {
		h.t.Fatal(err)
	}
	return problems
}

func (h *host) meet(peers ...network.Peer) {
	h.t.Helper()
	h.tell(network.Update{Overlay: &network.Overlay{Node: h.peer.Node, Subnet: h.peer.Subnet, Port: h.peer.Port, Secret: h.secret, Peers: peers}})
}

// soon also logs how long it has waited.
func soon(t *testing.T, what string, look func() error) {
	t.Helper()
	began := time.Now()
	testenv.Eventually(t, what, look)
	t.Logf("%s: after %.1f s", what, time.Since(began).Seconds())
}

// reaches waits until the pod of another host sees a client here at an address.
func (n *netns) reaches(when string, other *host, as netip.Addr) {
	n.t.Helper()
	soon(n.t, when, func() error {
		seen, err := n.ask(other.podIP.String() + ":80")
		if err == nil && seen != as.String() {
			n.t.Fatalf("%s: %s is seen as %s", when, as, seen)
		}
		return err
	})
}
