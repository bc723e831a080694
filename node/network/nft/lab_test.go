package nft

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	goruntime "runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/proxy"
	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	os.Exit(m.Run())
}

// bothPaths is the kernel in front of the proxy, as the network process has them.
type bothPaths struct {
	fast    Services
	proxy   *proxy.Proxy
	proxied atomic.Int64 // connections that the proxy has made
}

func newBothPaths(t testing.TB) *bothPaths {
	testenv.Need(t, testenv.Network)
	p := &bothPaths{fast: Services{Reaches: notFar}}
	p.proxy = proxy.New(func(ctx context.Context, to network.Target) (net.Conn, error) {
		p.proxied.Add(1)
		return proxy.Direct(ctx, to)
	}, slog.New(slog.DiscardHandler))
	t.Cleanup(func() {
		p.proxy.Close()
		if err := p.fast.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

func notFar(e *network.Endpoint) bool { return !e.Far }

// Apply fails without a table, or the proxy would pass all tests alone.
func (p *bothPaths) Apply(ctx context.Context, u network.Update) ([]network.Problem, error) {
	if p.fast.Apply(&u); p.fast.failure != nil {
		return nil, p.fast.failure
	}
	return p.proxy.Apply(ctx, u)
}

func shell(t testing.TB, script string) string {
	t.Helper()
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

const (
	labPatience = 20 * time.Second
	labGateway  = "10.88.0.1"
	labService  = "10.96.0.20"
)

var labPlace = network.Place{Range: netip.MustParsePrefix("10.96.0.0/12"), Local: netip.MustParsePrefix("10.96.0.0/12")}

// A lab is a host with a bridge for pods, and one Service.
type lab struct {
	*bothPaths
	t    *testing.T
	pods int
}

func newLab(t *testing.T) *lab {
	testenv.Need(t, testenv.Network)
	shell(t, `ip link add podman0 address 02:00:00:00:00:01 up type bridge; ip address add `+labGateway+`/24 dev podman0
		ip route add local 10.96.0.0/12 dev lo; echo 1 > /proc/sys/net/ipv4/ip_forward`)
	t.Cleanup(func() { shell(t, "ip link del podman0; ip route del local 10.96.0.0/12 dev lo; nft flush ruleset") })
	return &lab{bothPaths: newBothPaths(t), t: t}
}

// A labPod tells each client the address that it sees, and then echoes.
type labPod struct {
	network.Endpoint
	listener net.Listener
	inside   func(func()) // runs something in its network namespace
}

func onHost(f func()) { f() }

func (l *lab) pod() labPod {
	l.pods++
	address := netip.AddrFrom4([4]byte{10, 88, 0, byte(1 + l.pods)})
	p := labPod{Endpoint: network.Endpoint{Pod: fmt.Sprint("pod", l.pods), Address: address, Ready: true, Ports: []int32{8080}}}
	var running sync.WaitGroup
	jobs, done := make(chan func()), make(chan struct{})
	running.Go(func() {
		goruntime.LockOSThread() // for good: the thread ends with the goroutine
		for job := range jobs {
			job()
			done <- struct{}{}
		}
	})
	p.inside = func(job func()) { jobs <- job; <-done }
	var err error
	var thread int
	if p.inside(func() { thread, err = unix.Gettid(), unix.Unshare(unix.CLONE_NEWNET) }); err != nil {
		l.t.Fatal(err)
	}
	shell(l.t, fmt.Sprintf("ip link add %s master podman0 up type veth peer eth0 netns %d", p.Pod, thread))
	p.inside(func() {
		shell(l.t, fmt.Sprintf("ip address add %s/24 dev eth0; ip link set eth0 up; ip route add default via %s", address, labGateway))
		shell(l.t, "ip link set lo up") // Go asks it once whether there is IPv6
		p.listener, err = net.Listen("tcp4", ":8080")
	})
	if err != nil {
		l.t.Fatal(err)
	}
	running.Go(func() { greetAll(l.t.Context(), p.listener, &running) })
	l.t.Cleanup(func() { _ = p.listener.Close(); shell(l.t, "ip link del "+p.Pod); close(jobs); running.Wait() })
	l.dial(onHost, address.String()+":8080") // waits until the bridge forwards
	return p
}

// process is a pod of the process runtime.
func (l *lab) process() network.Endpoint {
	listener, err := net.Listen("tcp", "127.0.0.2:8080")
	if err != nil {
		l.t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { greetAll(l.t.Context(), listener, &running) })
	l.t.Cleanup(func() { _ = listener.Close(); running.Wait() })
	return network.Endpoint{Pod: "process", Address: netip.MustParseAddr("127.0.0.2"), Ready: true, Ports: []int32{8080}}
}

func greetAll(ctx context.Context, l net.Listener, running *sync.WaitGroup) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		running.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = c.Close() })()
			_, _ = fmt.Fprintln(c, c.RemoteAddr().(*net.TCPAddr).IP)
			_, _ = io.Copy(c, c)
			_ = c.(*net.TCPConn).SetLinger(0) // it ends with a RST
			_ = c.Close()
		})
	}
}

func webService(pods ...network.Endpoint) network.Service {
	ports := []network.Port{{Protocol: "TCP", Port: 80}}
	return network.Service{Name: "web", Address: netip.MustParseAddr(labService), Ports: ports, Endpoints: pods}
}

func (l *lab) tell(services ...network.Service) {
	l.t.Helper()
	if problems, err := l.Apply(l.t.Context(), network.Update{Place: labPlace, Services: services}); err != nil || len(problems) > 0 {
		l.t.Fatal(problems, err)
	}
}

func (l *lab) dial(from func(func()), address string) (c net.Conn, seenAs string) {
	l.t.Helper()
	var err error
	if from(func() { c, err = net.DialTimeout("tcp", address, labPatience) }); err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = c.Close() })
	return c, l.line(c)
}

func (l *lab) line(c net.Conn) string {
	l.t.Helper()
	_ = c.SetDeadline(time.Now().Add(labPatience))
	line, err := bufio.NewReader(c).ReadString('\n')
	if err != nil {
		l.t.Fatal(err)
	}
	return strings.TrimSpace(line)
}

func (l *lab) echoes(c net.Conn) {
	l.t.Helper()
	if _, err := fmt.Fprintln(c, "still here"); err != nil || l.line(c) != "still here" {
		l.t.Errorf("an open connection is broken: %v", err)
	}
}

// expect connects to the Service, which has to work by a path, "kernel" or "proxy", at the first try.
func (l *lab) expect(from func(func()), path, seenAs string) net.Conn {
	l.t.Helper()
	before, by := l.proxied.Load(), "kernel"
	c, seen := l.dial(from, labService+":80")
	if l.proxied.Load() > before {
		by = "proxy"
	}
	if by != path || seen != seenAs || repeats(l.t, c) > 0 {
		l.t.Errorf("by the %s as %s with %d repeats, want by the %s as %s", by, seen, repeats(l.t, c), path, seenAs)
	}
	return c
}

// repeats counts the segments that a client has sent again.
func repeats(t *testing.T, c net.Conn) uint32 {
	raw, err := c.(*net.TCPConn).SyscallConn()
	var info *unix.TCPInfo
	if err == nil {
		_ = raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	}
	if err != nil {
		t.Fatal(err)
	}
	return info.Total_retrans
}

// filterBridges sets bridge-nf-call-iptables, which is off where the kernel lacks it.
func filterBridges(t *testing.T, value string) {
	if err := os.WriteFile("/proc/sys/net/bridge/bridge-nf-call-iptables", []byte(value), 0); err != nil && value != "0" {
		testenv.Need(t, testenv.That("the kernel module br_netfilter", err))
	}
}
