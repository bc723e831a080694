package source

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/nft"
	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	os.Exit(m.Run())
}

var (
	services = netip.MustParsePrefix("10.96.0.0/12")
	place    = network.Place{Range: services, Local: services, Pods: netip.MustParsePrefix("10.244.0.0/14"), PodSources: true}
	pod      = netip.MustParseAddrPort("10.244.1.2:80")
)

const (
	gateway  = "10.244.1.1"
	patience = 20 * time.Second
	answer   = 16 // bytes
)

func shell(t testing.TB, format string, args ...any) {
	if out, err := exec.Command("sh", "-ec", fmt.Sprintf(format, args...)).CombinedOutput(); err != nil {
		t.Errorf("%s: %v: %s", format, err, out)
	}
}

// startPod gives this host the table of doors, and a pod that tells each client the address that it sees.
func startPod(t testing.TB) {
	testenv.Need(t, testenv.Network)
	var doors nft.Doors
	if _, err := doors.Follow(place, nil); err != nil {
		t.Fatal(err)
	}
	shell(t, "ip link add holon0 up type bridge; ip address add %s/24 dev holon0; ip route add local %s dev lo", gateway, place.Door())
	var streams net.Listener
	var packets net.PacketConn
	made := make(chan error)
	go func() {
		goruntime.LockOSThread()
		own, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err == nil {
			err = unix.Unshare(unix.CLONE_NEWNET)
		}
		if err != nil {
			made <- err
			return
		}
		shell(t, `ip link add eth0 type veth peer name pod netns /proc/%d/fd/%d; ip link set lo up; ip link set eth0 up
			ip address add %s/24 dev eth0; ip route add default via %s`, unix.Getpid(), own, pod.Addr(), gateway)
		if streams, err = net.Listen("tcp4", pod.String()); err == nil {
			packets, err = net.ListenPacket("udp4", pod.String())
		}
		unix.Setns(own, unix.CLONE_NEWNET) // the sockets keep the pod's network
		unix.Close(own)
		made <- err
	}()
	if err := <-made; err != nil {
		t.Fatal(err)
	}
	shell(t, "ip link set pod up master holon0")
	var running sync.WaitGroup
	running.Go(func() {
		for c, err := streams.Accept(); err == nil; c, err = streams.Accept() {
			fmt.Fprintf(c, "%-*s", answer, c.RemoteAddr().(*net.TCPAddr).IP)
			io.Copy(io.Discard, c) // the client closes first, which leaves its port waiting
			c.Close()
		}
	})
	running.Go(func() {
		b := make([]byte, 1)
		for _, from, err := packets.ReadFrom(b); err == nil; _, from, err = packets.ReadFrom(b) {
			packets.WriteTo(fmt.Appendf(nil, "%-*s", answer, from.(*net.UDPAddr).IP), from)
		}
	})
	t.Cleanup(func() {
		shell(t, "ip link del pod; ip link del holon0; ip route del local %s dev lo", place.Door())
		streams.Close()
		packets.Close()
		running.Wait()
		doors.Close(services)
	})
	seenAs(t, Dial, netip.Addr{}, false) // waits until the bridge forwards
}

func seenAs(t testing.TB, dial func(context.Context, *network.Place, network.Target) (net.Conn, error), client netip.Addr, udp bool) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := dial(ctx, &place, network.Target{AddrPort: pod, Pod: "who", UDP: udp, As: client})
	if err != nil {
		t.Fatalf("as %s: %v", client, err)
	}
	defer c.Close()
	return ask(t, c)
}

func ask(t testing.TB, c net.Conn) string {
	t.Helper()
	c.SetDeadline(time.Now().Add(patience))
	c.Write([]byte("?"))
	b := make([]byte, answer)
	if _, err := io.ReadFull(c, b); err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

func TestAPeerNamesOnlyPodsOfOtherNodes(t *testing.T) {
	startPod(t)
	shell(t, "ip route replace local 10.244.9.9 dev lo")
	for named, want := range map[string]string{
		"10.244.2.2": "10.244.2.2", "10.244.1.3": gateway, "10.244.9.9": gateway, "192.0.2.7": gateway, "127.0.0.1": gateway,
	} {
		if seen := seenAs(t, DialForPeer, netip.MustParseAddr(named), false); seen != want {
			t.Errorf("a client that a peer names %s is seen as %s, want %s", named, seen, want)
		}
	}
}

// Conntrack remembers a connection after its end, and ports come round again.
func TestNoClientGetsTheAddressOfTheOneBefore(t *testing.T) {
	startPod(t)
	const ports = "/proc/sys/net/ipv4/ip_local_port_range"
	shell(t, "echo 40000 40003 >"+ports)
	defer shell(t, "echo 32768 60999 >"+ports)
	for i := range 1000 {
		client := netip.AddrFrom4([4]byte{198, 51, 100, byte(1 + i%250)})
		if seen := seenAs(t, Dial, client, i%10 == 0); seen != client.String() {
			t.Fatalf("connection %d, of %s, is seen as %s", i, client, seen)
		}
	}
}

func TestAFlowKeepsItsAddressWhenConntrackHasForgottenIt(t *testing.T) {
	startPod(t)
	client := netip.MustParseAddr("198.51.100.1")
	c, err := Dial(t.Context(), &place, network.Target{AddrPort: pod, Pod: "who", UDP: true, As: client})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, when := range []string{"at first", "after a long silence"} {
		if seen := ask(t, c); seen != client.String() {
			t.Errorf("%s it is seen as %s", when, seen)
		}
		f := c.(*flow)
		f.disguise.End()
		f.checked = f.checked.Add(-30 * time.Second)
	}
}

// BenchmarkDial connects, asks and closes. With -benchtime 20000x it also shows that ports are used again at once.
func BenchmarkDial(b *testing.B) {
	startPod(b)
	for name, client := range map[string]netip.Addr{"node": {}, "client": netip.MustParseAddr("198.51.100.1")} {
		b.Run(name, func(b *testing.B) {
			var before, after unix.Rusage
			unix.Getrusage(unix.RUSAGE_SELF, &before)
			for b.Loop() {
				seenAs(b, Dial, client, false)
			}
			unix.Getrusage(unix.RUSAGE_SELF, &after)
			b.ReportMetric(float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano())/float64(b.N), "cpu-ns/op")
		})
	}
}
