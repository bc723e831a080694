package nft

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

var denyAll = network.Isolation{By: []string{"deny"}}

// policyOf has the pods on n1, none of them isolated.
func policyOf(pods ...labPod) *network.Policy {
	p := &network.Policy{Node: "n1", Addresses: []netip.Addr{netip.MustParseAddr(labGateway)}}
	for _, pod := range pods {
		p.Pods = append(p.Pods, network.Pod{Party: network.Party{Node: "n1", Pod: pod.Pod, Address: pod.Address}, Routed: true})
	}
	return p
}

func (l *lab) enforce(kernel *Policies, p *network.Policy) {
	l.t.Helper()
	if err := errors.Join(CanEnforce(), kernel.Apply(p, labPlace.Local)); err != nil {
		l.t.Fatal(err)
	}
}

// dropped sums the counters of the pods' chains.
func (l *lab) dropped() (packets uint64) {
	var c nftables.Conn
	chains, err := c.ListChainsOfTableFamily(nftables.TableFamilyINet)
	for _, chain := range chains {
		if !strings.Contains(chain.Name, ".") {
			continue
		}
		rules, failed := c.GetRules(chain.Table, chain)
		if err = errors.Join(err, failed); len(rules) > 0 {
			packets += rules[len(rules)-1].Exprs[0].(*expr.Counter).Packets
		}
	}
	if err != nil {
		l.t.Fatal(err)
	}
	return packets
}

// passes sends the first packet of a connection, and waits until that is answered, refused, or counted as dropped.
func (l *lab) passes(from func(func()), protocol string, to netip.Addr, port uint16) bool {
	l.t.Helper()
	before, kind := l.dropped(), map[string]int{"TCP": unix.SOCK_STREAM, "UDP": unix.SOCK_DGRAM}[protocol]
	var fd int
	var err error
	if from(func() { fd, err = unix.Socket(unix.AF_INET, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0) }); err != nil {
		l.t.Fatal(err)
	}
	defer func() { _ = unix.Close(fd) }()
	answer := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
	if err = unix.Connect(fd, &unix.SockaddrInet4{Addr: to.As4(), Port: int(port)}); err == nil && protocol == "UDP" {
		answer[0].Events = unix.POLLIN
		_, err = unix.Write(fd, []byte{0})
	}
	for began := time.Now(); (err == nil || errors.Is(err, unix.EINPROGRESS)) && time.Since(began) < labPatience; {
		if n, _ := unix.Poll(answer, 1); n > 0 {
			return true
		}
		if l.dropped() > before {
			return false
		}
	}
	l.t.Fatalf("%s to %s:%d is neither answered nor dropped: %v", protocol, to, port, err)
	return false
}

// randomPolicy isolates the first two of three pods. The third is another node's, with an address that may mean nothing here.
func randomPolicy(r *rand.Rand, pods []labPod) *network.Policy {
	p := policyOf(pods...)
	p.Pods[2].Node, p.Pods[2].Routed = "n2", r.IntN(2) == 0
	ends := strings.Fields("0.0.0.0 10.88.0.1 10.88.0.2 10.88.0.3 10.88.0.4 10.88.0.5 255.255.255.255")
	for range 4 {
		g := network.Group{All: r.IntN(6) == 0}
		for i := range p.Pods {
			if r.IntN(3) == 0 {
				g.Pods = append(g.Pods, i)
			}
		}
		for range r.IntN(3) {
			a, b := r.IntN(len(ends)), r.IntN(len(ends))
			g.Ranges = append(g.Ranges, network.AddrRange{First: netip.MustParseAddr(ends[min(a, b)]), Last: netip.MustParseAddr(ends[max(a, b)])})
		}
		p.Groups = append(p.Groups, g)
	}
	for _, i := range []*network.Isolation{&p.Pods[0].Ingress, &p.Pods[0].Egress, &p.Pods[1].Ingress, &p.Pods[1].Egress} {
		if r.IntN(4) == 0 {
			continue
		}
		*i = denyAll
		for range r.IntN(4) {
			rule := network.PolicyRule{Group: r.IntN(len(p.Groups))}
			for range r.IntN(3) {
				first, protocol := uint16(255+r.IntN(3)), []string{"TCP", "UDP", "SCTP"}[r.IntN(3)]
				rule.Ports = append(rule.Ports, network.PortRange{Protocol: protocol, First: first, Last: first + uint16(r.IntN(2))})
			}
			i.Allows = append(i.Allows, rule)
		}
	}
	return p
}

func TestKernelAndJudgeAgree(t *testing.T) {
	l := newLab(t)
	host := labPod{Endpoint: network.Endpoint{Address: netip.MustParseAddr(labGateway)}, inside: onHost}
	all := []labPod{l.pod(), l.pod(), l.pod(), l.pod(), host} // no policy knows the fourth
	for _, pod := range all {
		pod.inside(func() { shell(t, "echo 0 > /proc/sys/net/ipv4/icmp_ratemask") }) // refuse every datagram
	}
	var kernel Policies
	verdicts := map[bool]int{}
	for seed := range uint64(20) {
		p := randomPolicy(rand.New(rand.NewPCG(seed, 0)), all[:3])
		l.enforce(&kernel, p)
		judge := network.NewJudge(p, labPlace)
		for _, from := range all {
			for _, to := range all {
				for i := range uint16(6) {
					protocol, port := []string{"TCP", "UDP"}[i%2], 255+i/2
					denied := judge.Between(judge.Identify(from.Address), judge.Identify(to.Address), protocol, port)
					if verdicts[denied == nil]++; l.passes(from.inside, protocol, to.Address, port) != (denied == nil) {
						t.Fatalf("seed %d: %s from %s to %s:%d: only the judge says %v\n%s",
							seed, protocol, from.Address, to.Address, port, denied, shell(t, "nft list ruleset"))
					}
				}
			}
		}
	}
	if t.Logf("allowed: %v", verdicts); verdicts[false] < 500 {
		t.Error("too little was denied to tell anything")
	}
}

func TestPolicyTableIsKeptAndRemoved(t *testing.T) {
	l := newLab(t)
	a, b := l.pod(), l.pod()
	open, _ := l.dial(b.inside, a.Address.String()+":8080")
	expect := func(when string, toA, toB bool) {
		t.Helper()
		if l.passes(b.inside, "TCP", a.Address, 1) != toA || l.passes(a.inside, "TCP", b.Address, 1) != toB {
			t.Errorf("%s: want a open = %v, b open = %v", when, toA, toB)
		}
	}
	var kernel, successor Policies
	p := policyOf(a, b)
	p.Pods[1].Ingress = denyAll
	l.enforce(&kernel, p)
	l.echoes(open)
	saved := t.TempDir() + "/saved"
	shell(t, "nft list ruleset > "+saved)
	p.Pods[0].Ingress, p.Pods[1].Ingress = denyAll, network.Isolation{}
	if err := successor.Repair(); err != nil {
		t.Fatal(err)
	}
	expect("a successor knows nothing yet", true, false)
	l.enforce(&successor, p)
	l.echoes(open)
	const flush = "nft flush ruleset"
	for _, reload := range []string{"true", flush, "nft flush table inet holon-policy-10.96.0.0", flush + "; nft -f " + saved} {
		shell(t, reload)
		if err := successor.Repair(); err != nil {
			t.Fatal(err)
		}
		expect("after "+reload, false, true)
	}
	l.enforce(new(Policies), policyOf(a, b))
	if left := shell(t, "nft list tables"); strings.Contains(left, "policy") {
		t.Errorf("no pod is isolated, and there is %s", left)
	}
}

// An isolated pod reaches the proxy and the name server, but no other program of the host that answers at their addresses.
func TestPolicyLeavesServicesToTheProxy(t *testing.T) {
	l := newLab(t)
	pod := l.pod()
	p := policyOf(pod)
	p.Pods[0].Egress = denyAll
	l.enforce(new(Policies), p)
	for at, want := range map[string]bool{labService + ":80": true, "0.0.0.0:81": false} {
		listener, err := net.Listen("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		if l.passes(pod.inside, "TCP", netip.MustParseAddr(labService), netip.MustParseAddrPort(at).Port()) != want {
			t.Errorf("a listener at %s: want reached = %v", at, want)
		}
		_ = listener.Close()
	}
}

// No datagram gets through while the rules are replaced, nor by the IPv6 addresses that pods give themselves.
func TestPolicyHasNoGaps(t *testing.T) {
	l := newLab(t)
	server, client := l.pod(), l.pod()
	var in net.PacketConn
	var out [2]net.Conn
	var errs [3]error
	server.inside(func() {
		shell(t, "ip address add fd00::2/64 dev eth0 nodad")
		in, errs[2] = net.ListenPacket("udp", "[::]:9")
	})
	client.inside(func() {
		shell(t, "ip address add fd00::3/64 dev eth0 nodad")
		out[0], errs[0] = net.Dial("udp", server.Address.String()+":9")
		out[1], errs[1] = net.Dial("udp", "[fd00::2]:9")
	})
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(in.Close(), out[0].Close(), out[1].Close()) })
	hears := func(c net.Conn, words string) {
		t.Helper()
		_, _ = fmt.Fprint(c, words)
		_ = in.SetDeadline(time.Now().Add(labPatience))
		b := make([]byte, 16)
		if n, from, err := in.ReadFrom(b); err != nil || string(b[:n]) != words {
			t.Fatalf("want %q, and the pod hears %q from %v: %v", words, b[:n], from, err)
		}
	}
	hears(out[0], "before")
	hears(out[1], "before")
	var kernel Policies
	p := policyOf(server)
	p.Pods[0].Ingress = denyAll
	l.enforce(&kernel, p)
	var sending sync.WaitGroup
	var over atomic.Bool
	stop := func() { over.Store(true); sending.Wait() }
	defer stop()
	sending.Go(func() {
		for i := 0; !over.Load(); i++ {
			_, _ = fmt.Fprint(out[i%2], "denied")
		}
	})
	for i := range 30 {
		p.Pods[0].Ingress.By = []string{fmt.Sprint(i)}
		l.enforce(&kernel, p)
	}
	stop()
	host, err := net.Dial("udp", server.Address.String()+":9")
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	hears(host, "after")
}

// A full node of a large cluster needs more than the default buffers of a netlink socket, and more than one message for a set.
func TestLargePolicy(t *testing.T) {
	l := newLab(t)
	server, client := l.pod(), l.pod()
	p := policyOf(server, client)
	p.Groups = []network.Group{{Pods: []int{1}}}
	for i := range 5000 {
		p.Groups[0].Pods = append(p.Groups[0].Pods, len(p.Pods))
		address := netip.AddrFrom4([4]byte{10, 1, byte(i / 100), byte(i % 100 * 2)})
		p.Pods = append(p.Pods, network.Pod{Party: network.Party{Address: address}, Routed: true})
	}
	some := denyAll
	for port := range uint16(10) {
		some.Allows = append(some.Allows, network.PolicyRule{Ports: []network.PortRange{{Protocol: "TCP", First: port, Last: port}}})
	}
	for i := range 110 {
		p.Pods[i].Node, p.Pods[i].Ingress = "n1", some
	}
	var kernel Policies
	for _, name := range []string{"written", "replaced"} {
		began := time.Now()
		p.Pods[0].Ingress.By = []string{name}
		l.enforce(&kernel, p)
		t.Log(name, "in", time.Since(began))
	}
	if !l.passes(client.inside, "TCP", server.Address, 9) || l.passes(client.inside, "TCP", server.Address, 10) {
		t.Error("want port 9 open and 10 closed")
	}
}
