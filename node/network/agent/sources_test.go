package agent

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"holon/node/network"
)

const (
	whoAddress  = "10.96.1.2:80"
	whoNodePort = "192.0.2.1:30080"
)

// tellsWho tells each client the address that it sees. By TCP it then echoes.
func (n *netns) tellsWho(address string) {
	n.serve(address, func(c net.Conn) {
		fmt.Fprintf(c, "%-40s", c.RemoteAddr().(*net.TCPAddr).IP)
		io.Copy(c, c)
	})
	var c net.PacketConn
	if err := n.do(func() (err error) { c, err = net.ListenPacket("udp4", address); return err }); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	go func() {
		b := make([]byte, 512)
		for _, from, err := c.ReadFrom(b); err == nil; _, from, err = c.ReadFrom(b) {
			c.WriteTo(fmt.Appendf(nil, "%-40s", from.(*net.UDPAddr).IP), from)
		}
	}()
}

// who is a Service with one pod on n1 that tellsWho at port 81.
func who(pod netip.Addr, local bool) network.Service {
	return network.Service{
		Namespace: "default", Name: "who", Address: netip.MustParseAddrPort(whoAddress).Addr(), ExternalLocal: local,
		Ports:     []network.Port{{Protocol: "TCP", Port: 80, NodePort: 30080}, {Protocol: "UDP", Port: 80, NodePort: 30080}},
		Endpoints: []network.Endpoint{{Pod: "who", Node: "n1", Near: network.SameNode, Address: pod, Ready: true, Ports: []int32{81, 81}}},
	}
}

func seenBy(c net.Conn) (string, error) {
	if _, datagrams := c.(net.PacketConn); datagrams {
		c.SetDeadline(time.Now().Add(time.Second))
		c.Write([]byte("?"))
	}
	b := make([]byte, 40)
	_, err := io.ReadFull(c, b)
	return strings.TrimSpace(string(b)), err
}

// isSeen waits for an answer by TCP and by UDP. The first one has to be right.
func (n *netns) isSeen(what, at, as string) {
	n.t.Helper()
	for _, protocol := range []string{"tcp", "udp"} {
		soon(n.t, what+" by "+protocol, func() error {
			c, err := n.dial(protocol, at, time.Second)
			if err != nil {
				return err
			}
			defer c.Close()
			seen, err := seenBy(c)
			if err == nil && seen != as {
				n.t.Errorf("%s by %s is seen as %s, want %s", what, protocol, seen, as)
			}
			return err
		})
	}
}

func (h *host) carry(s network.Service) {
	h.t.Helper()
	for _, p := range h.tell(network.Update{Services: []network.Service{s}}) {
		if p.Sources {
			h.t.Fatal(p.Text)
		}
	}
}

// neighbour is a second pod on the host's bridge.
func (h *host) neighbour() *netns {
	n := newNetns(h.t)
	h.sh("ip link add pod2 up master holon0 type veth peer name eth0 netns %d", n.id)
	n.sh("ip link set eth0 up; ip address add 10.244.1.3/24 dev eth0; ip route add default via 10.244.1.1")
	return n
}

func TestPodsSeeOutsideClientsWithThePolicyLocal(t *testing.T) {
	h, lan := pair(t)
	h.sh(`echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter; echo 1 >/proc/sys/net/ipv4/conf/all/src_valid_mark; iptables -F; iptables -P FORWARD DROP
		iptables -A INPUT -m conntrack --ctstate INVALID -j DROP; iptables -A INPUT -i lo -j ACCEPT
		iptables -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT; iptables -P INPUT DROP
		for p in tcp udp; do iptables -A INPUT -p $p --dport 30080 -j ACCEPT; done`)
	h.pod.tellsWho(":81")
	h.carry(who(h.podIP, false))
	lan.isSeen("with the policy Cluster, a client", whoNodePort, "10.244.1.1")
	h.carry(who(h.podIP, true))
	lan.isSeen("a client", whoNodePort, "192.0.2.2")
	h.isSeen("the host at its own address", whoNodePort, "192.0.2.1")
	h.isSeen("the host at loopback", "127.0.0.1:30080", "10.244.1.1")
	h.isSeen("an IPv6 client", "[::1]:30080", "10.244.1.1")
	h.sh("nft list table ip holon-doors-10.96.0.0 | nft --check -f -") // owners save the whole ruleset, and load it at boot

	stream, flow := lan.mustDial("tcp", whoNodePort), lan.mustDial("udp", whoNodePort)
	stillSeen := func(when string) {
		soon(t, "the flow "+when, func() error {
			if seen, err := seenBy(flow); seen != "192.0.2.2" {
				return fmt.Errorf("it is seen as %q: %v", seen, err)
			}
			return nil
		})
	}
	seenBy(stream)
	stillSeen("at first")
	// The agent finds the data when it wakes, and sends it untranslated while it restores its table.
	h.agent.Process.Signal(syscall.SIGSTOP)
	h.sh("nft flush ruleset")
	former := h.agent
	time.AfterFunc(300*time.Millisecond, func() { former.Process.Signal(syscall.SIGCONT) })
	says(t, stream, "after a flush")
	stillSeen("after a flush")

	h.connect(h.client.Socket, "2")
	h.tell(network.Update{})
	says(t, stream, "after an update")
	stream.Close()
	if err := former.Wait(); err != nil {
		t.Fatal(err)
	}
	h.tell(network.Update{}) // the agents of tests take each other for other programs, so this one gets the node ports only now
	stillSeen("after an update")
	lan.isSeen("after an update, a client", whoNodePort, "192.0.2.2")

	h.tellsWho(":81")
	h.carry(who(h.peer.Address, true))
	lan.isSeen("by a pod in the host's network, a client", whoNodePort, "192.0.2.2")

	hidden := who(netip.MustParseAddr("127.0.0.2"), true)
	if said := fmt.Sprint(h.tell(network.Update{Services: []network.Service{hidden}})); !strings.Contains(said, "because it is on loopback") {
		t.Errorf("of a pod on loopback it says %s", said)
	}
	if seen, err := seenBy(lan.mustDial("tcp", whoNodePort)); seen != "127.0.0.1" {
		t.Errorf("a pod on loopback sees %q: %v", seen, err)
	}
}

func TestPublicPortsShowTheClient(t *testing.T) {
	h := newHolder(t)
	h.pod.tellsWho(":81")
	floating, onNodes := h.balancer(53, false), h.balancer(8053, true)
	for _, s := range []*network.Service{&floating, &onNodes} {
		s.ExternalLocal, s.Endpoints[0].Ports = true, []int32{81, 81}
	}
	if said := fmt.Sprint(h.tell(network.Update{Services: []network.Service{floating, onNodes}})); !strings.Contains(said, "an IPv6 client's") {
		t.Errorf("of an IPv6 address it says %s", said)
	}
	h.lan.isSeen("at a floating address, a client", "192.0.2.240:53", "192.0.2.2")
	h.lan.isSeen("at a port of the node, a client", "192.0.2.1:8053", "192.0.2.2")
	h.lan.isSeen("an IPv6 client", "[2001:db8::240]:53", "10.244.1.1")
}

func TestPodsSeeThePodsThatCallTheirService(t *testing.T) {
	a, b := pair(t)
	a.place.ProxyOnly, b.place.ProxyOnly = true, true
	introduce(a, b)
	a.pod.tellsWho(":81")
	near, far := who(a.podIP, false), who(a.podIP, false)
	far.Endpoints[0].Far, far.Endpoints[0].Routed, far.Endpoints[0].Near = true, true, network.Elsewhere
	neighbour := a.neighbour()
	a.carry(near)
	b.carry(far)
	b.pod.isSeen("before the default is adopted, a far pod", whoAddress, "10.244.1.1")
	neighbour.isSeen("before the default is adopted, a neighbour", whoAddress, "10.244.1.1")

	a.place.PodSources, b.place.PodSources = true, true
	a.carry(near)
	b.carry(far)
	b.pod.isSeen("a far pod", whoAddress, "10.244.2.2")
	b.isSeen("a far host", whoAddress, "10.244.1.1")
	a.isSeen("the pod's host", whoAddress, "10.244.1.1")
	a.pod.isSeen("the pod itself", whoAddress, "10.244.1.1")
	const setting = "/proc/sys/net/bridge/bridge-nf-call-iptables"
	if exists(setting) == nil {
		a.sh("echo 1 >" + setting)
		neighbour.isSeen("a neighbour", whoAddress, "10.244.1.3")
		// The kernel's first try soon hits the pod that refuses, and from then on this client goes through the proxy.
		a.place.ProxyOnly = false
		half := who(a.podIP, false)
		half.Endpoints = append(half.Endpoints, network.Endpoint{Pod: "deaf", Node: "n1", Address: a.podIP, Ready: true, Ports: []int32{82, 0}})
		a.carry(half)
		soon(t, "a detour", func() error {
			if seen, err := seenBy(neighbour.mustDial("tcp", whoAddress)); seen != "10.244.1.3" {
				t.Fatalf("beside a pod that refuses, a neighbour is seen as %q: %v", seen, err)
			}
			if !strings.Contains(a.sh("ss -Htn state established src 10.96.0.0 dst %s", a.podIP), ":81") {
				return errors.New("the proxy has no connection to the pod")
			}
			return nil
		})
		a.place.ProxyOnly = true
		a.carry(near)
		a.sh("echo 0 >" + setting)
	}
	neighbour.isSeen("on a bridge that conntrack does not see, a neighbour", whoAddress, "10.244.1.1")

	// The server may open no connection, and only the far pod may call it.
	pod := func(node, name, address string) network.Pod {
		return network.Pod{Party: network.Party{Node: node, Namespace: "default", Pod: name, Address: netip.MustParseAddr(address)}, Routed: true}
	}
	pods := []network.Pod{pod("n1", "who", "10.244.1.2"), pod("n2", "far", "10.244.2.2"), pod("n1", "near", "10.244.1.3")}
	pods[0].Ingress, pods[0].Egress = network.Isolation{By: []string{"p"}, Allows: []network.PolicyRule{{}}}, network.Isolation{By: []string{"p"}}
	for _, h := range []*host{a, b} {
		h.tell(network.Update{Policy: &network.Policy{Node: h.peer.Node, Pods: pods, Groups: []network.Group{{Pods: []int{1}}}}})
	}
	b.pod.isSeen("a pod that a policy allows", whoAddress, "10.244.2.2")
	if seen, _ := neighbour.ask(whoAddress); seen != "" {
		t.Errorf("a pod that the policy denies gets through as %s", seen)
	}
}
